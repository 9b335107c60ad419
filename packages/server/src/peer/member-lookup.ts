import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import type { LookupFunction } from 'node:net';

/** Leaves half of the time of a connect for the address that is known. */
const PATIENCE_MS = 1_000;

type Answer = NodeJS.ErrnoException | LookupAddress[];

/**
 * Looks up the name of one member for each connection, also through an outage of DNS.
 *
 * - A lookup cannot be cancelled, and libuv runs two at a time. So a dial joins the one under way:
 *   else a queue would grow for as long as DNS is silent, before every other name of the process.
 * - While DNS is silent or fails, the last addresses count. The handshake shows who is there.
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
