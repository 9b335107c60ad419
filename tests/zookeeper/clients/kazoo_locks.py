"""For each line "KIND PATH", tries a lock, keeps it, and prints whether it was acquired."""
import json
import sys

from kazoo.client import KazooClient

client = KazooClient(sys.argv[1])
client.start()
patterns = json.loads(sys.argv[2])
kinds = {
    "lock": client.Lock,
    "write": client.WriteLock,
    "read": client.ReadLock,
    "patterns": lambda path: client.Lock(path, extra_lock_patterns=patterns),
}
for line in sys.stdin:
    kind, path = line.split()
    print(f"acquired {json.dumps(kinds[kind](path).acquire(blocking=False))};", flush=True)
client.stop()
