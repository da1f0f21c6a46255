"""``open``, ``os`` and ``mmap`` on a host's disk, a copy-on-write view of the real one."""
