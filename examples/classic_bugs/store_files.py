"""The files of the two store programs: a write-ahead log, and a lock file."""

import os
import zlib
from contextlib import contextmanager

LOG, LOCK = "/data/log", "/data/lock"


class Files:
    def __init__(self, bug):
        self.data = {}
        self.log = open(LOG, "a+b", buffering=0)  # noqa: SIM115
        self.replay(bug)
        # After a kill, the log may end with a record that was never synced. Reads will return it.
        self.sync()
        directory = os.open("/data", os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)
        if self.is_locked() and bug not in ("refuses", "hangs", "read-only"):
            os.remove(LOCK)  # its owner has crashed

    def replay(self, bug):
        """Load the log, and cut off a torn record at its end."""
        self.log.seek(0)
        length = 0
        for line in self.log.read().splitlines(keepends=True):
            checksum, _, record = line.partition(b" ")
            if checksum != b"%d" % zlib.crc32(record) or not record:
                break
            key, value = record.decode().split()
            self.data[key] = value
            length += len(line)
        if bug != "torn-tail":  # or new records would follow one at which the next replay stops
            self.log.truncate(length)

    def put(self, key, value):
        record = f"{key} {value}\n".encode()
        self.log.write(b"%d %s" % (zlib.crc32(record), record))
        self.data[key] = value

    def sync(self):
        os.fsync(self.log.fileno())

    def is_locked(self):
        return os.path.exists(LOCK)

    @contextmanager
    def locked(self):
        """Keep other processes, such as a backup, away from the log."""
        open(LOCK, "x").close()
        try:
            yield
        finally:
            os.remove(LOCK)
