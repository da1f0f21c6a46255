"""The models of the seeded bugs, and the record of how quickly each search finds them."""
