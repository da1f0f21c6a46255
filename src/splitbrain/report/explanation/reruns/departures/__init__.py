"""Finds the step at which a user's subclass departed from its bundled class.

Suppose that a subclass of Raft overrides ``may_commit``, and stalls. The trace shows only steps in
which nothing was committed. But a handler is a function of its fields and one event, so we can ask
what the bundled class would have done in each of them. Read the modules in this order:

* `parents` chooses the class to compare with. Where the other modules say "the bundled class", that
  may be the user's own parent class.
* `shadow` repeats the run, and collects the steps in which the two classes differ.
* `overrides` builds the class in which one of the user's methods is undone.
* `reruns` lets the bundled class take over at such a step.
* `search` chooses those takeovers, to find the step that matters.
* `changed_lines` finds the method and the line that made a step differ, among the `statements`.
* `features` decides whether that line may be called the cause.
* `wording` puts the difference into words.
"""
