"""Why a node waited, suspected or refused. A cause is named only if the trace proves it."""
