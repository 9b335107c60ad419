"""A lock on zkl's LockService, with only the standard library.

ZKL_ENDPOINTS  the servers, as host:port or https://host:port, with commas
ZKL_CA_FILE    turns TLS on, and names the CA of the servers' certificates
ZKL_TOKEN      a bearer token, which needs TLS
"""

import base64
import contextlib
import http.client
import json
import logging
import os
import random
import socket
import ssl
import threading
import time
import uuid

TTL_MS = 10000
# One Acquire waits this long. Its server keeps the queue entry alive meanwhile.
WAIT_MS = 2 * TTL_MS
# A server that takes this much longer to respond is given up for the next.
RESPONSE_S = 2
# How long a waiter retries while no server completes its call.
OUTAGE_S = 60
# 502 and 504 come from proxies.
RETRYABLE = (429, 502, 503, 504)

log = logging.getLogger("zkl.lock")


class LockError(Exception):
    """The cluster refused a call, or was unavailable."""


class LockLost(LockError):
    """The lock ended during the work, which may have overlapped with another's."""


class Servers:
    """Repeats a call on one server after the other, which is always safe."""

    def __init__(self):
        parts = [each.strip().rpartition("://") for each in os.environ["ZKL_ENDPOINTS"].split(",")]
        self.endpoints = [address.rstrip("/") for _, _, address in parts]
        # Ignoring a chroot would lock another path than the clients that obey it.
        if any("/" in address or "?" in address for address in self.endpoints):
            raise LockError("ZKL_ENDPOINTS must have no options or chroot: put that in the path")
        self.current = 0
        self.ca_file = os.environ.get("ZKL_CA_FILE")
        self.uses_tls = self.ca_file or any(scheme in ("https", "zkls") for scheme, _, _ in parts)
        self.headers = {"content-type": "application/json"}
        if token := os.environ.get("ZKL_TOKEN"):
            if not self.uses_tls:
                raise LockError("a bearer token needs TLS: set ZKL_CA_FILE, or use https://")
            self.headers["authorization"] = f"Bearer {token}"

    def call(self, method, body, retry_s):
        """Returns the response, and the time until which the lock is held."""
        wait_s = body.get("waitMs", 0) / 1000
        deadline = time.monotonic() + wait_s + retry_s
        backoff_s = 0.1
        problem = "no time was left"
        while (sent := time.monotonic()) < deadline:
            endpoint = self.endpoints[self.current]
            timeout_s = min(wait_s + RESPONSE_S, deadline - sent)
            try:
                status, text = self._post(endpoint, method, body, timeout_s)
                if status == 200:
                    reply = json.loads(text)
                    return reply, sent + reply.get("validMs", 0) / 1000
                problem = f"HTTP {status}: {text!r}"
                if status not in RETRYABLE:
                    raise LockError(f"{method} was refused with {problem}")
            except (OSError, http.client.HTTPException, json.JSONDecodeError) as error:
                problem = repr(error)
            log.warning("%s failed on %s: %s", method, endpoint, problem)
            self.current = (self.current + 1) % len(self.endpoints)
            time.sleep(random.uniform(backoff_s / 2, backoff_s))
            backoff_s = min(2 * backoff_s, 1)
        raise LockError(f"no server completed {method}: {problem}")

    def _post(self, address, method, body, timeout_s):
        if self.uses_tls:
            tls = ssl.create_default_context(cafile=self.ca_file)
            connection = http.client.HTTPSConnection(address, timeout=timeout_s, context=tls)
        else:
            connection = http.client.HTTPConnection(address, timeout=timeout_s)
        with contextlib.closing(connection):
            path = f"/zkl.v1.LockService/{method}"
            connection.request("POST", path, json.dumps(body), self.headers)
            response = connection.getresponse()
            return response.status, response.read().decode(errors="replace")


class Lease:
    """One acquisition of a lock."""

    def __init__(self, path):
        self.path = path
        self.servers = Servers()
        self.secret = None
        self.valid_until = 0
        self.ended = threading.Event()

    def acquire(self, data):
        """Waits for the lock, and returns the fencing token."""
        request = {
            "path": self.path,
            "id": str(uuid.uuid4()),
            "ttlMs": TTL_MS,
            "data": base64.b64encode(data.encode()).decode(),
            "keepPlace": True,
            # The first call returns at once, with the lease that leaves the queue at Ctrl-C.
            "waitMs": 0,
        }
        while True:
            reply, self.valid_until = self.servers.call("Acquire", request, OUTAGE_S)
            self.secret = reply.get("lease")
            # A response that was delayed leaves too little time. A repeat renews the lease.
            if reply["acquired"] and self._left_s() > TTL_MS / 1000 / 3:
                return int(reply["token"])
            request["waitMs"] = WAIT_MS

    def held(self):
        if self._left_s() <= 0:
            self.ended.set()
        return not self.ended.is_set()

    def keep_renewing(self):
        try:
            while not self.ended.wait(self._left_s() / 4):
                request = {"lease": self.secret}
                _, self.valid_until = self.servers.call("Renew", request, self._left_s())
        except LockError as error:
            if not self.ended.is_set():
                self.ended.set()
                log.error("lost the lock %s: %s", self.path, error)

    def release(self):
        self.ended.set()
        try:
            if self.secret:
                self.servers.call("Release", {"lease": self.secret}, TTL_MS / 1000)
        except LockError as error:
            log.warning("%s may stay locked until its TTL has passed: %s", self.path, error)

    def _left_s(self):
        return self.valid_until - time.monotonic()


@contextlib.contextmanager
def lock(path, data=""):
    """Waits for a lock. Yields its fencing token, and a function that says if it is still held.

    Other contenders and `zkl locks` see `data`, or else the host and process id. Raises LockError
    if the lock cannot be acquired, and LockLost after a block during which it was lost.
    """
    lease = Lease(path)
    try:
        token = lease.acquire(data or f"{socket.gethostname()}#{os.getpid()}")
        threading.Thread(target=lease.keep_renewing, daemon=True).start()
        yield token, lease.held
        if not lease.held():
            raise LockLost(f"lost the lock {path} before the work had finished")
    finally:
        lease.release()
