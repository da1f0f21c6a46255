"""Says which checks suit a protocol, and why a check or a timing cannot work."""
