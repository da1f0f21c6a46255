"""The threads of a simulated host.

* `scheduler` runs one `fiber` at a time, in seeded order.
* `busy_loops` lets time pass in a thread that never blocks.
* `locks` and `local` stand in for the parts of ``threading`` that are written in C. The standard
  library builds conditions, events, queues and futures from them. `deadlock` finds lock cycles.
* `joining` connects a ``threading.Thread`` to its fiber.
"""
