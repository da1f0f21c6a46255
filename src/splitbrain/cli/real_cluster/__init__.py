"""The commands that run on real processes: ``cluster``, ``compare`` and ``calibrate``."""
