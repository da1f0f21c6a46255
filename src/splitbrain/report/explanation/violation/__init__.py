"""What a check knows about its violation: the property, the witness and its operations."""
