"""Reads users' bytecode and syntax trees, to learn what their code does without running it.

code_names       the names that code reads, assigns and imports
code_references  the objects that a function refers to, such as ``time.time``
handler_source   the line that handled an event
none_analysis    whether a predicate's None means "it holds"

Opcodes change with each Python, so keep such code here. The two exceptions are needed to define a
process class, and so lie in lower layers: `protocols.spec` and `_compat.inspection`.
"""
