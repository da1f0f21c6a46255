"""Reading and analysing recorded traces.

`read` loads a trace and `validate` checks its format. `query` filters events and follows their
causes, and `happens_before` computes causal order. `diff` finds where two runs diverge, and
`divergence_cause` explains why. `replay` reconstructs node states and client operations.
`format_events` formats events, and `shiviz` exports traces to ShiViz.
"""
