"""Reads the events of a trace: their facts and payloads, and the faults behind them."""
