"""Puts a selected step and its effects into words."""
