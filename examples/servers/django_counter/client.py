"""The operations of the workload ``counter``, over HTTP."""

from urllib.request import urlopen


def connect(server):
    return f"http://{server}:8000"


def add(url, amount):
    urlopen(f"{url}/add/{amount}", data=b"").close()


def read(url):
    with urlopen(f"{url}/read") as response:
        return int(response.read())
