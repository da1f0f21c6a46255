"""Adds what one kind of failure needs said, such as an exception's frames or a stopped timer."""
