"""Changes to the bundled protocols whose safety is known, for measuring what the reports say."""
