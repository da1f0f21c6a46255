"""The checks of clients' histories and of replicas' final values."""
