"""The *search* of a class: the fuzzing scenario that ``splitbrain fuzz MODULE:CLASS`` runs.

`splitbrain.scenarios.loader` builds it from a class and overrides, for the command line,
the Python API and pytest alike. These modules provide the parts:

* `table`: names the scenario for the subclasses of each bundled protocol.
* `files`: says where the portable files are.
* `class_fitting`: decides whether a class is fitted as a subclass, or gets a portable file.

For a class written from scratch:

* `families` and `family_choice`: infer its family in a pilot, or say what the user must write.
* `portable_search`: builds its search from a file in ``portable/``, which `portable_files` reads.
* `stores`: chooses the commands and checks of a store. `pilots` runs the pilots.
* `name_guesses`: recognizes a store's role and log under other names.
* `general`: adapts the search for a class of no family to its operations and links.
* `guessed_checks` and `payloads`: find its bundled checks, and the arguments that must not repeat.
* `auto_files`: completes a file with ``checks: auto``. `auto_checks` fits its checks to its faults.
"""
