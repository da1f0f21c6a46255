"""The checks and metrics of leaders and replicated logs."""
