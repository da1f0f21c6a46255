"""Mirrors a traced program's real files in the model that decides what a crash loses."""
