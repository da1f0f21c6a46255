"""Parses the output of ping on Linux (iputils, BusyBox), macOS and Windows."""

from __future__ import annotations

import re

from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.recordings.builder import RecordingBuilder
from splitbrain.sim.recordings.recording import LOST, LineError
from splitbrain.sim.units import format_duration

WINDOWS_LOSS_US = 5 * SECOND
"""Windows sends nothing while it waits 4 s for a reply, and then pauses for a second."""

# All patterns apply to lower-case lines.
_STAMP = re.compile(r"\[(\d{1,11}[.,]\d+)\]")
_SEQUENCE = re.compile(r"(?:seq|icmp_req)[= ](\d{1,10})")
_RTT = re.compile(r"\w ?([=<])(\d{1,9}(?:[.,]\d+)?) ?ms\b")
_HEADER = re.compile(r"\bping6?[ (].*bytes|^pinging ")
_SUMMARY = re.compile(r"statisti|estad.stica|packets transmitted")
_TOTALS = re.compile(r"(\d{1,9}) packets transmitted, (\d{1,9}) (?:.* time (\d{1,12}) ?ms)?")
_HOST = re.compile(r"\bping(?:ing)? ([^\s(]+)")
_TIMEOUT = re.compile(r"timed out|berschreitung der anf|attente de la demande|espera agotado")
_FAILURE = re.compile(
    r"no answer|timeout|unreachable|nicht erreichbar|failure|failed|exceeded|expired|filtered"
    r"|prohibited|bad checksum"
)
_CHATTER = re.compile(r"^(ping6?:|\^c$|control-|#|warning|vr hl|4 +5 +\w\w |\d+/\d+ pack)|redirect")


def is_ping_output(line: str) -> bool:
    """Return whether a line identifies a file as ping output."""
    line = line.lower()
    reply = ("ttl=" in line or "reply from" in line) and _RTT.search(line)
    return bool(reply or _HEADER.search(line) or _SEQUENCE.search(line))


class PingParser:
    """Reads ping output by line. Unknown text between probes is an error: it may be a loss."""

    def __init__(self, builder: RecordingBuilder, loss_us: int) -> None:
        self._builder, self._loss_us = builder, loss_us
        self._running = self._numbered = False
        self._hosts: set[str] = set()

    def feed(self, text: str) -> None:
        """Parse a non-empty line, or raise LineError."""
        line = text.lower()
        numbered, reply = _SEQUENCE.search(line), _RTT.search(line)
        sequence = int(numbered[1]) if numbered else None
        if "dup!" in line:
            self._builder.counts["duplicates ignored"] += 1
        elif reply and (numbered or (":" in line and not self._numbered)):
            rtt_us = round(float(reply[2].replace(",", ".")) * MS) // (2 if reply[1] == "<" else 1)
            stamp = _STAMP.match(line)
            sent_us = round(float(stamp[1].replace(",", ".")) * SECOND) - rtt_us if stamp else None
            self._builder.add_probe(rtt_us, sequence, sent_us)
            self._running, self._numbered = True, bool(numbered)
        elif _HEADER.search(line):
            self._builder.start_segment()
            self._hosts.update(_HOST.findall(line)[:1])
            if len(self._hosts) > 1:
                self._builder.counts["different hosts, treated as one link"] = len(self._hosts)
            self._running = self._numbered = False
        elif _SUMMARY.search(line):
            if totals := _TOTALS.search(line):
                sent = int(totals[1])
                self._builder.finish_ping_run(sent, int(totals[2]))
                if totals[3] and sent > 1:
                    self._builder.summary_interval_us = int(totals[3]) * MS // (sent - 1)
            self._running = False
        elif not _CHATTER.search(line) and not self._parse_loss(line, sequence) and self._running:
            raise LineError(text, "a reply or a timeout of ping; delete the line if it is neither")

    def _parse_loss(self, line: str, sequence: int | None) -> bool:
        builder = self._builder
        if sequence is None and _TIMEOUT.search(line):
            builder.add_losses(max(1, round(self._loss_us / (builder.interval_us or SECOND))))
            each = format_duration(self._loss_us)
            builder.counts[f"Windows timeouts, each {each} of silence (see --loss-time)"] += 1
        elif not (_FAILURE.search(line) or _TIMEOUT.search(line)):
            return False
        elif sequence is not None or not self._numbered:  # macOS also prints a numbered timeout
            builder.add_probe(LOST, sequence)
            self._numbered = sequence is not None
        return True
