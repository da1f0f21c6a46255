"""Records what reports show of a program in a repeated run: its state, lines and threads."""
