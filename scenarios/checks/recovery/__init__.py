"""The check ``recovers``: when service is owed, and whether it came."""
