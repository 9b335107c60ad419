import { lockHolder, withLock, type Client, type Held } from '@zkl/client-sdk';

/** Loads a key, passes it to `serve`, and returns when it has saved it. */
type Host<T> = (
  key: string,
  held: Held,
  serve: (loaded: T) => void,
) => Promise<void>;

const pathOf = (key: string) => `/owners/key-${encodeURIComponent(key)}`;

export function createRouter<T extends object>(
  client: Client,
  address: string,
  host: Host<T>,
) {
  // Requests for a key share one lookup, which stays here while we own the key.
  const routes = new Map<string, Promise<T | string | undefined>>();
  // Hosts that are running, or have failed to save during the shutdown.
  let unfinished = 0;

  async function findOrClaim(
    key: string,
    serve: (loaded: T) => void,
    onLost: () => void,
  ) {
    const path = pathOf(key);
    const holder = await lockHolder(client, path);
    if (holder) return holder.data;
    const own = async (held: Held) => {
      held.signal.throwIfAborted();
      // The route ends with the lock, even if the host hangs in a load or save.
      held.signal.addEventListener('abort', onLost);
      let isServed = false;
      unfinished += 1;
      try {
        await host(key, held, (loaded) => {
          isServed = true;
          serve(loaded);
        });
        return true;
      } catch (error) {
        if (isServed && client.state === 'closed') unfinished += 1;
        throw error;
      } finally {
        unfinished -= 1;
        held.signal.removeEventListener('abort', onLost);
      }
    };
    // A waiter would get the key later, when nobody asks for it any more.
    const options = { ifAvailable: true, data: address };
    if (await withLock(client, path, own, options)) return undefined;
    return (await lockHolder(client, path))?.data;
  }

  /** Resolves with the loaded key, or with the address of its owner. */
  async function route(key: string, isForwarded: boolean): Promise<T | string> {
    if (!routes.has(key) && !isForwarded) {
      const lookup = new Promise<T | string | undefined>((resolve, reject) => {
        const forget = () => routes.get(key) === lookup && routes.delete(key);
        const onLost = () => {
          forget();
          resolve(undefined);
        };
        findOrClaim(key, resolve, onLost).finally(forget).then(resolve, reject);
      });
      routes.set(key, lookup);
    }
    const found = await routes.get(key);
    // A request is forwarded only once, so it cannot travel in a loop.
    if (!found || (isForwarded && typeof found === 'string'))
      throw new Error('the owner is changing');
    return found;
  }

  /** Closes the client, and rejects unless every host has saved its key. */
  async function close() {
    await client.close();
    if (unfinished > 0) throw new Error(`keys not saved: ${unfinished}`);
  }

  return Object.assign(route, { close });
}

/** Resolves when the instance at `address` no longer owns the key. */
export async function untilMoved(
  client: Client,
  key: string,
  address: string,
  signal: AbortSignal,
) {
  const path = pathOf(key);
  // The snapshot covers a change between the lookup and the watch's start.
  const options = { scope: 'children', snapshot: true, signal } as const;
  for await (const _ of client.watch(path, options))
    if ((await lockHolder(client, path, { signal }))?.data !== address) return;
}
