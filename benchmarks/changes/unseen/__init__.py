"""Eight protocols with one safety bug each, for consensus, long times, pauses and repetitions."""
