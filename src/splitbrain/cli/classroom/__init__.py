"""The commands for teaching: ``lesson``, ``serve``, ``site`` and ``grade``."""
