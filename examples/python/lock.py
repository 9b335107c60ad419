# lock.py
import contextlib, http.client, json, os, threading, time, urllib.request, uuid
servers = os.environ["ZKL_ENDPOINTS"].split(",")

def call(method, **body):
    for _ in range(100):
        url, sent = f"http://{servers[0]}/zkl.v1.LockService/{method}", time.monotonic()
        request = urllib.request.Request(url, json.dumps(body).encode(), {"content-type": "application/json"})
        try:
            reply = json.load(urllib.request.urlopen(request, timeout=2))
            return {**reply, "end": sent + reply.get("validMs", 0) / 1000}
        except (OSError, http.client.HTTPException) as error:
            if getattr(error, "code", 503) not in (429, 503):
                raise RuntimeError(error.read().decode())
        servers[:] = servers[1:] + servers[:1]
        time.sleep(0.1)
    raise TimeoutError(f"no server completed {method}")

@contextlib.contextmanager
def lock(path):  # Yields the fencing token, and a function that says whether the lock is still held.
    key, held, done = str(uuid.uuid4()), {"end": 0}, threading.Event()
    while held["end"] < time.monotonic() + 3:
        held = call("Acquire", path=path, id=key, ttlMs=10000, waitMs=1000, keepPlace=True)
    def renew():
        with contextlib.suppress(Exception):
            while not done.wait(2):
                held.update(call("Renew", lease=held["lease"]))
        done.set()
    threading.Thread(target=renew, daemon=True).start()
    try:
        yield int(held["token"]), lambda: not done.is_set() and time.monotonic() < held["end"]
    finally:
        done.set()
        call("Release", lease=held["lease"])
