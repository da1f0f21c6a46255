"""Watches a user's predicate for comparisons that cannot be true, and for tests that never run.

equality          says which values can never be equal
sites             finds the comparisons and tests in a function's source
instrumentation   compiles a copy of the function with a probe at each of them
probed_predicate  runs that copy, and reports what the probes saw
local_names       says where a function's variables are bound and changed
declared_types    infers the operands' types from the annotations of the processes
constant_folding  decides whether the function can fail, given its impossible comparisons
"""
