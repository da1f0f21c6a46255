"""Caller identities, and the certificates and tokens that authenticate them.

Each certificate carries one identity as a SPIFFE-style URI, ``spiffe://CLUSTER/ROLE/NAME``. A
node's certificate also has the host name ``NAME.CLUSTER``, which callers verify, so authentication
is mutual and independent of the node's address.

A client may use the key-value store and its own sessions. An administrator may also use the Admin
and Process services, and so inject faults. A node may use the Transport service, but only under its
own name and while it is a known peer; ``splitbrain cluster remove`` revokes that with Admin's
``SetPeer``. If a TLS handshake fails, the caller sees only UNAVAILABLE, and the reason is in the
node's output.
"""

from __future__ import annotations

import hashlib
import json
import re
import secrets
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import grpc

from splitbrain.grpc_demo.disk.atomic_files import replace_file

NODE, CLIENT, ADMIN = "node", "client", "admin"
_NAME = re.compile(r"[a-z0-9][a-z0-9_-]*")


@dataclass(frozen=True, slots=True)
class Identity:
    """The identity of a node, client or administrator within a cluster.

    Raises:
        ValueError: If the role is unknown or a name is not valid in a host name.
    """

    cluster: str
    role: str
    name: str

    def __post_init__(self) -> None:
        if self.role not in (NODE, CLIENT, ADMIN):
            raise ValueError(f"role {self.role!r}: expected {NODE}, {CLIENT} or {ADMIN}")
        for name in (self.cluster, self.name):
            if not _NAME.fullmatch(name):
                raise ValueError(
                    f"invalid identity name {name!r}: use a-z, 0-9, - and _, such as n1"
                )

    def __str__(self) -> str:
        return f"{self.role} {self.name}"

    @property
    def uri(self) -> str:
        """The SPIFFE URI stored in this identity's certificate."""
        return f"spiffe://{self.cluster}/{self.role}/{self.name}"

    @classmethod
    def of_uri(cls, uri: str) -> Identity:
        """Parse a certificate's SPIFFE URI; raise ValueError if it is malformed."""
        scheme, _, rest = uri.partition("://")
        parts = rest.split("/")
        if scheme != "spiffe" or len(parts) != 3:
            raise ValueError(
                f"{uri!r}: expected an identity URI such as spiffe://splitbrain/{NODE}/n1"
            )
        return cls(*parts)


def identity_of(context: Any) -> Identity | None:
    """Return the identity in the caller's TLS certificate, or None if there is none."""
    for uri in context.auth_context().get("peer_uri", ()):
        try:
            return Identity.of_uri(uri.decode())
        except ValueError:
            continue
    return None


@dataclass(frozen=True)
class Credentials:
    """TLS credentials of one endpoint: the trusted CA, and its own certificate and key, as PEM.

    A client without a certificate authenticates with its bearer ``token``.
    """

    cluster: str
    ca: bytes
    certificate: bytes | None = None
    key: bytes | None = field(default=None, repr=False)
    token: str | None = field(default=None, repr=False)

    def for_channel(self) -> grpc.ChannelCredentials:
        """Return gRPC channel credentials, including the bearer token if there is one."""
        tls = grpc.ssl_channel_credentials(self.ca, self.key, self.certificate)
        if self.token is None:
            return tls
        return grpc.composite_channel_credentials(
            tls, grpc.access_token_call_credentials(self.token)
        )

    def for_server(self, *, certificates: bool = True) -> grpc.ServerCredentials:
        """Return gRPC server credentials.

        If ``certificates`` is true, clients must present a certificate (mutual TLS).
        """
        if self.key is None or self.certificate is None:
            raise ValueError("a server needs a certificate and its key to accept TLS connections")
        pairs = [(self.key, self.certificate)]
        return grpc.ssl_server_credentials(pairs, self.ca if certificates else None, certificates)


def load(directory: Path, identity: Identity) -> Credentials:
    """Load the credentials of ``identity`` from a certificate directory.

    Raises:
        FileNotFoundError: If a file is missing. The message explains how to create it.
    """
    stem = directory / f"{identity.role}-{identity.name}"
    try:
        ca, certificate, key = (
            path.read_bytes()
            for path in (directory / "ca.pem", stem.with_suffix(".pem"), stem.with_suffix(".key"))
        )
    except FileNotFoundError as error:
        raise FileNotFoundError(
            f"{error.filename} is missing; make certificates with "
            f"`python -m splitbrain.grpc_demo.certificates {directory} "
            f"--{identity.role} {identity.name}`"
        ) from None
    return Credentials(identity.cluster, ca, certificate, key)


class Tokens:
    """Client bearer tokens, stored as digests in the certificate directory's ``tokens.json``.

    The file is reloaded when it changes, so deleting an entry revokes the token immediately.
    """

    def __init__(self, directory: Path, cluster: str) -> None:
        self._path = directory / "tokens.json"
        self._cluster = cluster
        self._read_at = 0
        self._owners: dict[str, str] = {}

    def owner(self, token: str) -> Identity | None:
        """Return the client that owns ``token``, or None if the token is unknown."""
        try:
            changed = self._path.stat().st_mtime_ns
        except FileNotFoundError:
            return None
        if changed != self._read_at:
            self._owners = json.loads(self._path.read_bytes())
            self._read_at = changed
        name = self._owners.get(hashlib.sha256(token.encode()).hexdigest())
        return None if name is None else Identity(self._cluster, CLIENT, name)

    def issue(self, name: str) -> Credentials:
        """Issue a new token for client ``name``; its existing tokens stay valid."""
        Identity(self._cluster, CLIENT, name)
        token = secrets.token_urlsafe(32)
        owners = json.loads(self._path.read_bytes()) if self._path.exists() else {}
        owners[hashlib.sha256(token.encode()).hexdigest()] = name
        replace_file(self._path, json.dumps(owners, indent=1).encode(), mode=0o600)
        ca = (self._path.parent / "ca.pem").read_bytes()
        return Credentials(self._cluster, ca, token=token)
