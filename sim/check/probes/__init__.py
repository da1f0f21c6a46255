"""Finds the comparisons in a user's predicate that the declared types rule out.

sites             finds a function's comparisons, and the statements by which it can fail
equality          says which values can never be equal
local_names       says where a function's variables are bound and changed
declared_types    infers the operands' types from the annotations of the processes
constant_folding  decides whether the function can fail, given its impossible comparisons
type_probe        checks during a run that the fields' values have their declared types
"""
