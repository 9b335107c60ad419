import threading, time, uuid
import grpc
from client import Client
from zkl.v1.common_pb2 import WriteId


class Caller(Client):
    def __init__(self, endpoints):
        super().__init__(endpoints)
        self.writing = threading.Lock()
        self.id_expires = 0

    def call(self, stub, method, request):
        """Retries for 30 s. If it then raises, a write may still have been applied."""
        if not hasattr(request, "write_id"):
            return self.retry(stub, method, request)
        with self.writing:  # One write at a time, so that each can acknowledge the previous one.
            if time.monotonic() >= self.id_expires:
                self.id = WriteId(client_id=uuid.uuid4().hex)
            self.id.answered_through = self.id.request_id
            self.id.request_id += 1
            request.write_id.CopyFrom(self.id)
            self.id_expires = 0  # After a failure, the cluster may not know this client id.
            response = self.retry(stub, method, request)
            self.id_expires = time.monotonic() + 60
            return response

    def retry(self, stub, method, request):
        deadline = time.monotonic() + 30
        while True:
            server = self.current
            try:
                return getattr(stub(self.channels[server]), method)(request, timeout=2)
            except grpc.RpcError as error:
                if not self.fail_over(server, error) or time.monotonic() > deadline:
                    raise
