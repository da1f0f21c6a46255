"""Compares and formats the values of fields, keeping the parts that concern a violation."""
