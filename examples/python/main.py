import contextlib, os, sys, time
from caller import Caller
from session import Session
from watch import watch
from zkl.v1.znode_pb2 import CREATE_MODE_EPHEMERAL_SEQUENTIAL, CreateRequest
from zkl.v1.znode_pb2_grpc import ZnodeServiceStub

client = Caller(os.environ["ZKL_ENDPOINTS"].split(","))
command, path = sys.argv[1:]
with contextlib.suppress(KeyboardInterrupt):
    if command == "watch":
        for _, znodes in watch(client, path):
            entries = [f"{name}={node.data.decode()}" for name, node in znodes.items() if name != path]
            print(f"[{' '.join(sorted(entries))}]", flush=True)
    else:
        with contextlib.closing(Session(client)) as session:
            request = CreateRequest(path=f"{path}/member-", parents=True, session=session.ref,
                                    mode=CREATE_MODE_EPHEMERAL_SEQUENTIAL)
            print("joined as", client.call(ZnodeServiceStub, "Create", request).path, flush=True)
            while session.alive():
                time.sleep(0.05)  # Do a small piece of work here.
            print("lost the session", flush=True)
            sys.exit(1)
