"""HTML for notebooks: texts are escaped, and what is empty is left out."""

from __future__ import annotations

from splitbrain.sim import notebook_html as html


def test_texts_are_escaped() -> None:
    for made in (
        html.render_table(("<a>",), [["<a>"]]),
        html.render_key_value_table({"<a>": "<a>"}),
    ):
        assert made.count("&lt;a&gt;") == 2
    assert "<a>" not in html.render_preformatted("<a>")


def test_facts_omit_empty_values() -> None:
    assert html.render_key_value_table(
        {"a": "", "b": None, "c": ()}
    ) == html.render_key_value_table({})
    assert ">0<" in html.render_key_value_table({"a": 0})


def test_verdict_includes_its_symbol() -> None:
    assert [html.format_verdict(word) for word in ("ok", "other")] == ["✓ ok", "other"]
