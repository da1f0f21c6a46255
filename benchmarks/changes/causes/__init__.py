"""Twelve protocol classes, each with one bug. See ../labels.yaml."""
