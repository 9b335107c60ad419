import { lockHolder, withLock, type Client, type Held } from '@zkl/client-sdk';

/** Loads a key, passes it to `serve`, and returns when it has stopped. */
type Host<T> = (
  key: string,
  held: Held,
  serve: (loaded: T) => void,
) => Promise<void>;

export function createRouter<T extends object>(
  client: Client,
  address: string,
  host: Host<T>,
) {
  // Requests for a key share one lookup, which stays here while we own the key.
  const routes = new Map<string, Promise<T | string | undefined>>();

  async function findOrClaim(key: string, serve: (loaded: T) => void) {
    const path = `/owners/key-${encodeURIComponent(key)}`;
    const holder = await lockHolder(client, path);
    if (holder) return holder.data;
    const own = (held: Held) => host(key, held, serve).then(() => true);
    // A waiter would get the key later, when nobody asks for it any more.
    const options = { ifAvailable: true, data: address };
    if (await withLock(client, path, own, options)) return undefined;
    return (await lockHolder(client, path))?.data;
  }

  /** Resolves with the loaded key, or with the address of its owner. */
  return async (key: string, isForwarded: boolean): Promise<T | string> => {
    if (!routes.has(key) && !isForwarded) {
      const route = new Promise<T | string | undefined>((resolve, reject) => {
        findOrClaim(key, resolve)
          .finally(() => routes.delete(key))
          .then(resolve, reject);
      });
      routes.set(key, route);
    }
    const found = await routes.get(key);
    // A request is forwarded only once, so it cannot travel in a loop.
    if (!found || (isForwarded && typeof found === 'string'))
      throw new Error('the owner is changing');
    return found;
  };
}
