"""Write round-trip times in each format of recording."""

from __future__ import annotations

from splitbrain.sim.recordings.recording import LOST

REPLY = "64 bytes from 192.0.2.1: icmp_seq={seq} ttl=52 time={ms} ms"
HEADER = "PING 192.0.2.1 (192.0.2.1) 56(84) bytes of data."
FORMATS = {  # header, reply, loss
    "linux": (HEADER, REPLY, ""),
    "linux -D": (HEADER, "[{back:.6f}] " + REPLY, ""),
    "linux -DO": (HEADER, "[{back:.6f}] " + REPLY, "[1.0] no answer yet for icmp_seq={seq}"),
    "macos": ("", REPLY, "ping: sendto: No route to host\nRequest timeout for icmp_seq {count}"),
    "windows": ("Pinging h", "Reply from h: bytes=32 time={ms}ms TTL=9", "Request timed out."),
    "german": ("", "Antwort von h: Zeit={ms}ms TTL=9", "Zeitüberschreitung der Anforderung."),
    "rtt": ("Link A\n\nRTT (ms)", "{ms}", "lost"),
    "semicolons": ("Seq;Latency", "{seq};{ms},0", ";"),
    "both": ("timestamp,rtt_ms", "{back:.6f},{ms}", ""),
    "one way": ("sent\tarrival", "{sent}\t{there:.6f}", "{sent}\t"),
    "arrivals": ("arrival_s", "{there:.6f}", ""),
}


def render(form: str, rtts_ms: list[int]) -> str:
    header, reply, loss = FORMATS[form]
    lines = [header]
    for count, ms in enumerate(rtts_ms, 65_500):
        sent = 1_700_000_000 + count
        times = {"sent": sent, "back": sent + ms / 1000, "there": sent + ms / 2000}
        line = loss if ms == LOST else reply
        lines.append(line.format(seq=count % 65_536, count=count, ms=ms, **times))
    return "\n".join(lines) + "\n"
