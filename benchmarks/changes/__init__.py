"""Changes to the bundled protocols that are labelled correct or broken, to measure the verdicts."""
