"""The *search* of a class: the fuzzing scenario that ``splitbrain fuzz MODULE:CLASS`` runs.

`splitbrain.scenarios.loader` builds it from a class, a release and overrides, for the command line,
the Python API and pytest alike. These modules provide the parts:

* `table`: names the scenario for the subclasses of each bundled protocol.
* `files`: finds the file that a release had. Those of earlier releases are in ``frozen/``.
* `portable_search`: builds a search for a class written from scratch, from a file in ``portable/``.
"""
