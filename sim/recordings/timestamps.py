"""Reads the timestamps of a log: Unix times, and dates in any local format.

A jump of one hour at night is taken for a change of daylight saving time, and removed.
"""

from __future__ import annotations

import re
from collections import Counter
from contextlib import suppress
from datetime import date

from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.recordings.recording import AmbiguityError, LineError

MINUTE = 60 * SECOND
HOUR = 60 * MINUTE
DAY = 24 * HOUR
YEAR_2000_US = 946_684_800 * SECOND
_UNIX_EPOCH = date(1970, 1, 1).toordinal()
_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")

# All patterns apply to lower-case text.
# The name of a month or a weekday, in any language.
_WORD = r"[^\s\d:=\[\]()\"/.,;|-]{1,12}"
_DATE = (
    # Three numbers, as in 2025-01-31, 31.01.2025 or 20250131.
    r"\d{1,4}[^\s\d:]{1,4} ?\d{1,2}[^\s\d:]{1,4} ?\d{1,4}(?:\.|[^\0-\x7f]{1,4})?|\d{8}"
    # The day and then the month's name, as in 31 jan 2025 or 31-jan-25.
    rf"|\d\d?\.?(?: de)?[ /-]{_WORD}\.?(?:(?: de)?[ /-]\d{{4}}|-\d\d)?"
    # The month's name and then the day, as in jan 31, 2025.
    rf"|{_WORD}\.? +\d\d?(?:,? \d{{4}})?"
)
_STAMP = re.compile(
    # An optional date, perhaps with a weekday before or after it.
    rf"(?:(?:{_WORD}[.,]* +)??(?P<date>{_DATE})(?:[ ,_t:@-]+|, {_WORD} | {_WORD} )"
    r"(?:[^\0-\x7f]+ ?)?)?"
    # The time. A separator other than ":" counts only if there are seconds too.
    r"(?P<hour>\d\d?)(?::|(?<=[ _t-]\d\d)[.-]?(?=\d\d[.-]?\d\d))(?P<minute>[0-5]\d)"
    r"(?:[:.-]?(?P<second>[0-6]\d)(?:[.,](?P<fraction>\d{1,9}))?)?(?!\d)"
    # am or pm.
    r"(?:\s?(?P<half>[ap])\.? ?m\b\.?)?"
    # A zone's offset or abbreviation, but not a word such as "host" that begins the line's text.
    r"(?: ?(?:z\b|(?:utc|gmt)?(?P<offset>[-+]\d\d(?::?\d\d)?)\b)"
    r"| (?!rtt|[hl]ost|[lt][ae]st|sent|port|not|out)(?:utc|msk|wib|[a-z]{2,3}t)\b)?"
    # A trailing year, as `date` prints it, but not the size in "2008 bytes from".
    r"(?: (?P<year>20\d\d)\b(?! byte))?"
)
# Seconds in brackets, as ping -D prints them; or 10 digits of seconds, or 13 of milliseconds.
_UNIX_TIME = re.compile(r"\[(\d{1,11}[.,]\d+)\]|\[?(\d{10}(?:[.,]\d+)?|\d{13})\b\]?")
_SEPARATOR = re.compile(r'^(?:[\s\])":,;|>]|--?(?!-))*')
# "pm" in Chinese, Japanese and Korean.
_AFTERNOON = re.compile("下午|午後|오후")


def is_timestamp(text: str) -> bool:
    """Return whether lower-case ``text`` is a time of day, with or without a date."""
    return not text.isdigit() and _STAMP.fullmatch(text) is not None


def strip_timestamp(line: str) -> str:
    """Remove a leading timestamp from a lower-case line."""
    stamp = _match_prefix(line)
    return line if stamp is None else _text_after(stamp)


def _match_prefix(line: str) -> re.Match[str] | None:
    return _UNIX_TIME.match(line) or _STAMP.match(line, int(line.startswith(("[", "(", '"'))))


def _text_after(stamp: re.Match[str]) -> str:
    return _SEPARATOR.sub("", stamp.string[stamp.end() :], count=1)


class Clock:
    """Converts the timestamps of one file, in file order, to µs.

    A replay needs only the differences between times. A date that is ambiguous (03/02/2026) or in
    an unknown language therefore matters only when it changes. ``has_dates`` is whether the results
    are also true Unix times.
    """

    def __init__(self, date_order: str | None, counts: Counter[str]) -> None:
        self.has_dates = True
        self._orders = [date_order] if date_order else ["dmy", "mdy"]
        self._counts = counts
        self._date: str | None = None
        self._day = 0
        self._shift_us = 0  # undoes the changes of daylight saving time so far
        self._previous_us: int | None = None
        self._step_us = HOUR  # between the last two distinct timestamps

    def split_prefix(self, line: str) -> tuple[int | None, str]:
        """Split a lower-case line into its leading timestamp, if any, and the rest."""
        stamp = _match_prefix(line)
        if stamp is None:
            return None, line
        rest = _text_after(stamp)
        if stamp.re is _STAMP:
            if rest.startswith("[") and _UNIX_TIME.match(rest):  # ping -D is more precise
                return self.split_prefix(rest)
            return self._convert(stamp), rest
        digits = (stamp[1] or stamp[2]).replace(",", ".")
        unit = MS if len(digits) == 13 and digits.isdigit() else SECOND
        return round(float(digits) * unit), rest

    def parse(self, text: str) -> int:
        """Convert a lower-case timestamp, or raise LineError."""
        if stamp := _STAMP.fullmatch(text.strip("[]")):
            return self._convert(stamp)
        raise LineError(text, "seconds, or a time such as 2025-01-31T12:00:00.250")

    def _convert(self, stamp: re.Match[str]) -> int:
        hour = int(stamp["hour"])
        if stamp["half"] or _AFTERNOON.search(stamp[0]):
            hour = hour % 12 if stamp["half"] == "a" else hour % 12 + 12
        elif hour == 12 and re.search("上午|午前|오전", stamp[0]):
            hour = 0
        if hour > 24:
            raise LineError(stamp[0], "a time of day; was the hour cut off by a spreadsheet?")
        time_us = hour * HOUR + int(stamp["minute"]) * MINUTE + int(stamp["second"] or 0) * SECOND
        time_us += int((stamp["fraction"] or "").ljust(6, "0")[:6])
        if stamp["date"]:
            self._set_date(f"{stamp['date']} {stamp['year'] or ''}".strip())
        else:
            self.has_dates = False
            # A time that goes back by over half a day has passed midnight.
            if (self._previous_us or 0) - (self._day * DAY + time_us) > DAY // 2:
                self._day += 1
        time_us += self._day * DAY
        if offset := stamp["offset"]:
            minutes = int(offset[1:3]) * 60 + int(offset[3:].lstrip(":") or 0)
            return time_us - minutes * MINUTE * (-1 if offset[0] == "-" else 1)
        return self._undo_daylight_saving(time_us)

    def _undo_daylight_saving(self, time_us: int) -> int:
        """Remove a step of an hour that begins in the last minute of an hour of the night."""
        before_us, self._previous_us = self._previous_us, time_us
        if before_us is not None and before_us != time_us:
            step_us = time_us - before_us
            at_night = before_us % DAY < 4 * HOUR and before_us % HOUR >= HOUR - MINUTE
            if at_night and 0 < self._step_us <= MINUTE:
                for change_us in (HOUR, -HOUR):
                    if 0 < step_us - change_us <= self._step_us + 2 * SECOND:
                        self._shift_us -= change_us
                        self._counts["steps of one hour, taken for daylight saving time"] += 1
            self._step_us = step_us
        return time_us + self._shift_us

    def _set_date(self, text: str) -> None:
        if text == self._date:
            return
        before, self._date = self._date, text
        # Each date order that is still possible gives a day number, and this date may rule some
        # out.
        days = {order: day for order in self._orders if (day := _day_number(text, order))}
        if not days and not _has_month_name(text):
            order = " or ".join(self._orders)
            raise AmbiguityError(text, f"a valid date in the order {order}; see --date-order")
        self._orders = list(days) or self._orders
        if before is None or (self.has_dates and len(set(days.values())) == 1):
            self.has_dates &= len(set(days.values())) == 1
            self._day = next(iter(days.values()), 0)
            return
        # The true date is unknown, so only advance by the days since the previous date.
        self.has_dates = False
        steps = {
            order: day - earlier
            for order, day in days.items()
            if (earlier := _day_number(before, order))
        }
        if len(set(steps.values())) > 1:
            # The orders disagree, so keep those in which the two dates are consecutive.
            steps = {order: step for order, step in steps.items() if abs(step) == 1}
            if not steps:
                expected = f"a clear distance from {before}; give --date-order dmy or mdy"
                raise AmbiguityError(text, expected)
            self._orders = list(steps)
            self._counts[f"dates read as {self._orders[0]}, in which they are consecutive"] = 1
        self._day += next(iter(steps.values())) if steps else _days_between(before, text)


def _has_month_name(text: str) -> bool:
    return len(re.findall(r"\d+", text)) < 3 and not text.isdigit()


def _day_number(text: str, order: str) -> int | None:
    """Return the days since 1970, or None if ``text`` is no complete date in that order."""
    parts = [text[:4], text[4:6], text[6:]] if text.isdigit() else re.findall(r"\d+", text)
    names = [word[:3] for word in re.findall("[a-z]+", text) if word[:3] in _MONTHS]
    if len(parts) == 2 and names:
        month = _MONTHS.index(names[0]) + 1
        parts = [str(month), *parts]
        order = "mdy"
    with suppress(ValueError):
        fields = dict(zip("ymd" if len(parts[0]) == 4 else order, map(int, parts), strict=True))
        year = fields["y"] + 2000 if fields["y"] < 100 else fields["y"]
        return date(year, fields["m"], fields["d"]).toordinal() - _UNIX_EPOCH
    return None


def _days_between(before: str, after: str) -> int:
    """Return the fewest days between two dates of which only the day of the month is known."""
    first, second = (int(re.findall(r"\d+", text)[0]) for text in (before, after))
    same_month = re.sub(r"[\d ]", "", before) == re.sub(r"[\d ]", "", after)
    return second - first if same_month else second
