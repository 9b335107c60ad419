import sys, time
from lock import lock

with lock(sys.argv[1]) as (token, held):
    for step in range(int(sys.argv[2])):
        now_ms = int(time.time() * 1000)
        if not held():
            sys.exit("lost the lock")
        print(f"working with token {token} at {now_ms}", flush=True)
        time.sleep(0.05)
