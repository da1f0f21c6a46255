"""Six protocols written from their papers, each with three bugs; see ``scratch_cases.yaml``."""
