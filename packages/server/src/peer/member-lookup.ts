import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import type { LookupFunction } from 'node:net';

/**
 * How long to wait for DNS before using the cached addresses. This leaves half of the default
 * connect timeout for the connection itself.
 */
const PATIENCE_MS = 1_000;

type Answer = NodeJS.ErrnoException | LookupAddress[];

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
  let known: LookupAddress[] | undefined;
  let underWay: Promise<Answer> | undefined;
  const ask = async (host: string, options: LookupOptions): Promise<Answer> => {
    const answer = await new Promise<Answer>((resolve) => {
      dns.lookup(host, { ...options, all: true }, (error, addresses) => resolve(error ?? addresses));
    });
    underWay = undefined;
    if (Array.isArray(answer)) known = answer;
    else if (answer.code === 'ENOTFOUND') known = undefined;
    return known ?? answer;
  };
  return (host, options, done) => {
    let timer: NodeJS.Timeout | undefined;
    const fallback = new Promise<Answer>((resolve) => {
      timer = setTimeout(() => known && resolve(known), PATIENCE_MS).unref();
    });
    void Promise.race([(underWay ??= ask(host, options)), fallback]).then((answer) => {
      clearTimeout(timer);
      if (!Array.isArray(answer)) done(answer, []);
      else if (options.all === true || answer[0] === undefined) done(null, answer);
      else done(null, answer[0].address, answer[0].family);
    });
  };
}
