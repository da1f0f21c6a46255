"""Records a program's state, lines and threads for a report, while a run is being repeated."""
