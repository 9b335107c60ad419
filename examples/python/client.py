# client.py
import time
import grpc


class Client:
    def __init__(self, endpoints):
        options = [
            ("grpc.max_reconnect_backoff_ms", 1000),
            ("grpc.max_receive_message_length", -1),
        ]
        self.channels = [
            grpc.insecure_channel(each, options) for each in endpoints
        ]
        self.current = 0

    def fail_over(self, server, error):
        """Selects the next server and returns True if a retry can help."""
        trailers = dict(error.trailing_metadata() or ())
        default = (
            "false"
            if error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED
            else "true"
        )
        if trailers.get("zkl-error-retryable", default) == "false":
            return False
        if trailers.get("zkl-error-code") == "OTHER_HISTORY":
            # The cluster's data were replaced.
            return False
        self.current = (server + 1) % len(self.channels)
        time.sleep(0.1)
        return True
