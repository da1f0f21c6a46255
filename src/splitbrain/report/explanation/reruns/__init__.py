"""The parts of an explanation that are found by running the user's code again."""
