"""The trace viewer: renders a run as a self-contained HTML page.

`page` writes the HTML, `page_data` packs the run into it, `guide` defines guided tours, and
`run_comparison` adds a second run to compare with. For a run in progress, `growing_page` reads what
has changed, and `page_versions` sends it. The JavaScript and CSS are in ``app/``.

The page documents its own symbols and keys (``?``). Its address can select what it shows:
``#step=3`` opens a step of the explanation, and ``?embed=1&chapter=3`` shows only one chapter of a
lesson, for an ``iframe`` on a slide.

The viewer never imports a user's code, so it shows no linearization for a user's model. It takes a
user's protocol's initial state from the run's ``nodes.json``. What a step printed before it raised
is not in the trace, so only the explanation quotes it.
"""
