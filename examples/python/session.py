import contextlib, hashlib, os, threading, time
import grpc
from zkl.v1.common_pb2 import SessionRef
from zkl.v1.session_pb2 import CloseRequest, KeepAliveRequest, OpenRequest
from zkl.v1.session_pb2_grpc import SessionServiceStub as Stub


class Session:
    def __init__(self, client):
        secret, sent = os.urandom(16), time.monotonic()
        opened = client.call(Stub, "Open", OpenRequest(secret_hash=hashlib.sha256(secret).digest()))
        self.client, self.history = client, opened.header.history
        self.ref = SessionRef(session_id=opened.session_id, secret=secret)
        self.timeout = 0.95 * opened.timeout_ms / 1000
        self.valid_until = sent + self.timeout
        self.ended = threading.Event()
        threading.Thread(target=self.keep_alive, daemon=True).start()

    def alive(self):
        if time.monotonic() >= self.valid_until:
            self.ended.set()
        return not self.ended.is_set()

    def keep_alive(self):
        request = KeepAliveRequest(session=self.ref, history=self.history)
        with contextlib.suppress(grpc.RpcError):
            while not self.ended.wait(self.timeout / 5) and self.alive():
                sent = time.monotonic()
                self.client.call(Stub, "KeepAlive", request)
                self.valid_until = sent + self.timeout
        self.ended.set()

    def close(self):
        self.ended.set()
        with contextlib.suppress(grpc.RpcError):  # Without heartbeats, it expires anyway.
            self.client.call(Stub, "Close", CloseRequest(session=self.ref))
