# watch.py
import grpc
from zkl.v1.watch_pb2 import (
    CHANGE_TYPE_DELETED,
    WATCH_SCOPE_CHILDREN,
    WatchRequest,
)
from zkl.v1.watch_pb2_grpc import WatchServiceStub


def watch(client, path):
    """Yields a zxid and the znodes at that zxid, by path.

    Each znode has `data` and `stat`.
    """
    request = WatchRequest(
        path=path,
        scope=WATCH_SCOPE_CHILDREN,
        with_snapshot=True,
        with_data=True,
        with_stat=True,
        progress_interval_ms=2000,
    )
    while True:
        server = client.current
        stream = WatchServiceStub(client.channels[server]).Watch(
            request, timeout=10
        )
        try:
            request.history = next(stream).header.history or request.history
            for batch in (response.batch for response in stream):
                if batch.HasField("snapshot"):
                    if batch.snapshot.first:
                        snapshot = {}
                    snapshot.update(
                        (node.path, node) for node in batch.snapshot.nodes
                    )
                    if not batch.snapshot.last:
                        continue
                    znodes = snapshot
                elif request.with_snapshot:
                    # A progress mark before the first snapshot.
                    continue
                for event in batch.events:
                    znodes[event.path] = event
                    if event.type == CHANGE_TYPE_DELETED:
                        del znodes[event.path]
                request.with_snapshot, request.from_zxid = False, batch.zxid
                if batch.events or batch.snapshot.last:
                    yield batch.zxid, znodes
        except grpc.RpcError as error:
            if not client.fail_over(server, error):
                raise
        finally:
            stream.cancel()
