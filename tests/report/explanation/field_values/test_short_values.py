"""Which fields a shortened value keeps."""

from splitbrain.report.explanation.field_values.values import format_payload


def test_short_form_of_an_entry_has_its_command_in_place_of_its_timestamp():
    command = {"$": "Put", "key": "k", "value": 1}
    entry = {"$": "Entry", "term": 2, "command": command, "time_us": 1234}
    assert format_payload(entry, 48, {}, "flat") == "Entry(term=2, command=Put)"


def test_short_form_keeps_a_time_that_displaces_nothing():
    lease = {"$": "Lease", "holder": "n1", "until_us": 1234}
    assert format_payload(lease, 48, {}, "flat") == "Lease(holder=n1, until_us=1234)"


def test_short_form_of_a_reply_has_only_a_hint_that_is_set():
    accepted = {"$": "AppendReply", "term": 2, "success": True, "hint_index": -1, "hint_term": -1}
    refused = accepted | {"success": False, "hint_index": 4}
    assert format_payload(accepted, 84, {}, "flat") == "AppendReply(term=2, success=True)"
    assert "hint_index=-1" in format_payload(accepted, 84, {}, "full")
    assert "hint_index=4, hint_term=-1" in format_payload(refused, 84, {}, "flat")
