"""Features added to the core protocols, each with a correct version and two seeded bugs."""
