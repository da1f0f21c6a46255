"""The checks and metrics of gossip and broadcast."""
