"""Which fields a shortened value keeps."""

from splitbrain.report.explanation.field_values.values import format_payload


def test_short_form_of_an_entry_has_its_command_in_place_of_its_timestamp():
    command = {"$": "Put", "key": "k", "value": 1}
    entry = {"$": "Entry", "term": 2, "command": command, "time_us": 1234}
    assert format_payload(entry, 48, {}, "flat") == "Entry(term=2, command=Put)"


def test_short_form_keeps_a_time_that_displaces_nothing():
    lease = {"$": "Lease", "holder": "n1", "until_us": 1234}
    assert format_payload(lease, 48, {}, "flat") == "Lease(holder=n1, until_us=1234)"
