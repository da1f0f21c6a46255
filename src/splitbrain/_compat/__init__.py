"""Backward compatibility: module paths and names of earlier releases.

docs/compatibility.md makes the promise, and this docstring gives its details and limits. To look up
a current name, see ``modules.txt`` (moved modules) and ``names.txt`` (renamed classes, functions,
methods and keyword arguments) in this folder. Type checkers know only the current names of methods.

**Top-level packages.** Release 0.1's ``protocols``, ``sim``, ``scenarios`` and ``grpc_demo`` work
in imports, with ``python -m``, in scenarios and in stored data. A package or module of your own
with one of these names takes precedence, however it is installed. If yours is a folder without an
``__init__.py``, Python merges it with the former package, and looks in your folder first.

**Functions that have left a module.** They can still be imported from it. But a patch there, for
example with ``mock.patch``, does not reach splitbrain's own calls, so patch the current module.

**Protocol parameters.** Some have two names, such as ``tolerates`` and the older ``bears``. Either
works wherever a parameter can be given, but not both at once. Traces and disks keep the older name.
A later release may change which name a bundled scenario uses. To change such a parameter from code,
use an override, which works with either name, rather than editing the raw ``parameters``.

**Invariants.** ``sim/check/replicated_log/rule_names.py`` lists the renamed invariants of the check
``replicated-log``. Their former names are accepted in the option ``--kind``, in an assignment's
``may_skip``, in stored results, and when you look up a campaign's ``failures``. New results, such
as the list of invariants that a check has ``skipped``, contain only the current names.

**Failure kinds.** A stored kind that includes the start of an error message, such as
``bank:audit: alice``, matches every failure of that check.

**Methods.** If an older subclass has a helper with one of the new names, such as its own
``become_leader``, the two are kept apart: your code calls your helper, and the bundled code calls
the bundled method. One case is ambiguous: your class calls the method itself, and none of its
methods reaches the bundled one through ``super()``. A warning then says what was assumed. Reports
repeat that warning, but it does not change the verdict or the exit code. The limits are:

* If your helper has the name and signature of a new bundled method, and your class never calls it,
  it becomes an override of that method.
* Former names stay reserved. Even in new code, ``lay_down(self, ctx)`` overrides ``step_down``, and
  the explanation of a failure says so. The exception is a handler that you register only for other
  events than the bundled method's, and that does not call that method: it overrides nothing.
* If you patch a method of a process class under its former name, for example with ``mock.patch``,
  the patch takes effect only when the next instance is created. To patch an instance, or a class
  that is not a process, use the current name.
* Methods have moved among the base classes of ``RaftServer``, so call them through ``super()`` or
  ``RaftServer``, and list a mixin before ``RaftServer``. You get a warning if you call a base
  class's method directly, or list a mixin that extends a base class after ``RaftServer``. A direct
  call of a method that has left that base class runs the method of ``RaftServer``.
* In release 0.3, a subclass of one of those base classes could be a complete server. To keep that
  working, such a class gets all the features of ``RaftServer`` if it defines ``on_start``.

Stable: the former paths and names in its tables, but none of its own modules.
"""
