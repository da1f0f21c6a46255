protocol: two-phase-commit
nemesis: auto
checks: auto
