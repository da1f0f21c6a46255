"""The live classroom: users inject faults into a run interactively, and can replay the result.

`session` holds a run and its branches, `user_actions` defines the interventions, `shared_session`
publishes updates to connected viewers, and `server` exposes it all over HTTP. A playground's
sliders and rules are in `playground_commands`.
"""
