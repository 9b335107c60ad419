import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import type { LookupFunction } from 'node:net';

/**
 * How long to wait for DNS before using the cached addresses. This leaves half of the default
 * connect timeout for the connection itself.
 */
export const DNS_WAIT_MS = 1_000;

type LookupResult = NodeJS.ErrnoException | LookupAddress[];

/**
 * Creates the DNS lookup function for one member. It resolves the name for every connection, and
 * tolerates a DNS outage:
 *
 * - Concurrent dials share one lookup. A lookup cannot be cancelled and libuv runs only two at a
 *   time, so during an outage they would pile up and delay all other lookups in the process.
 * - If DNS is slow or fails, the last known addresses are used, unless the name does not exist. A
 *   stale address is safe, because the handshake verifies the peer's identity.
 */
export function memberLookup(): LookupFunction {
  let cached: LookupAddress[] | undefined;
  let pending: Promise<LookupResult> | undefined;
  const lookUp = async (host: string, options: LookupOptions): Promise<LookupResult> => {
    const result = await new Promise<LookupResult>((resolve) => {
      dns.lookup(host, { ...options, all: true }, (error, addresses) => resolve(error ?? addresses));
    });
    pending = undefined;
    if (Array.isArray(result)) cached = result;
    else if (result.code === 'ENOTFOUND') cached = undefined;
    return cached ?? result;
  };
  return (host, options, done) => {
    let timer: NodeJS.Timeout | undefined;
    const fallback = new Promise<LookupResult>((resolve) => {
      timer = setTimeout(() => cached && resolve(cached), DNS_WAIT_MS).unref();
    });
    void Promise.race([(pending ??= lookUp(host, options)), fallback]).then((result) => {
      clearTimeout(timer);
      if (!Array.isArray(result)) done(result, []);
      else if (options.all === true || result[0] === undefined) done(null, result);
      else done(null, result[0].address, result[0].family);
    });
  };
}
