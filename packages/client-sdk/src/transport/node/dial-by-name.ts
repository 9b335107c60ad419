import type { LookupAddress, LookupOptions, Resolver } from 'node:dns';
import type { Socket } from 'node:net';
import { isServiceName } from '../../base/options/srv-record-name.ts';
import type { Dial } from './dial.ts';
import { SrvSelector } from './srv-selection.ts';

type OnLookup = (error: NodeJS.ErrnoException | null, found: string | LookupAddress[], family?: number) => void;

/**
 * Creates a TCP dialer that rotates among the servers behind a DNS name. It resolves the name for
 * each connection, so servers can move without a change to applications.
 *
 * @param makeSocket - Creates an unconnected socket.
 */
export function dialByName(makeSocket: () => Socket): (...to: Parameters<Dial>) => Socket {
  const turns = new Map<string, SrvSelector>();
  const turnsOf = (host: string): SrvSelector => {
    const known = turns.get(host) ?? new SrvSelector();
    turns.set(host, known);
    return known;
  };
  const lookupInTurn = (host: string, options: LookupOptions, onLookup: OnLookup): void =>
    process.getBuiltinModule('node:dns').lookup(host, { ...options, all: true }, (error, addresses) => {
      if (error) return onLookup(error, []);
      const inTurn = withTurn(addresses, turnsOf(host));
      const [first] = inTurn;
      if (options.all === true || first === undefined) return onLookup(null, inTurn);
      onLookup(null, first.address, first.family);
    });
  return ({ host, port }) => {
    const socket = makeSocket();
    if (!isServiceName(host)) return socket.connect({ host, port, lookup: lookupInTurn });
    // Make the socket buffer writes during the SRV lookup, as it does during a host lookup.
    (socket as { connecting: boolean }).connecting = true;
    resolverFor(socket).resolveSrv(host, (error, records) => {
      if (socket.destroyed) return;
      const server = error ? undefined : turnsOf(host).next(records, performance.now());
      // The target "." means that the service is not available.
      if (server === undefined || server.name === '' || server.name === '.')
        return void socket.destroy(notFound(host, error));
      socket.connect({ host: server.name, port: server.port, lookup: lookupInTurn });
    });
    return socket;
  };
}

/**
 * Creates a resolver whose queries are cancelled when the socket closes. A pending query keeps the
 * process alive, and the queries of the default resolver cannot be cancelled.
 */
function resolverFor(socket: Socket): Resolver {
  const dns = process.getBuiltinModule('node:dns');
  const resolver = new dns.Resolver();
  // Call it through the module object, because `dns.setServers` replaces the function.
  const servers = dns.getServers();
  // Copy only an application's own list: `getServers` omits the zone of a link-local address.
  if (servers.join() !== resolver.getServers().join()) resolver.setServers(servers);
  socket.once('close', () => resolver.cancel());
  return resolver;
}

/**
 * Moves the next address of the rotation to the front, within the address family that the system
 * prefers.
 */
function withTurn(addresses: readonly LookupAddress[], turns: SrvSelector): LookupAddress[] {
  const alike = addresses.filter(({ family }) => family === addresses[0]?.family);
  if (alike.length < 2) return [...addresses];
  const targets = alike.map((address) => ({ address, name: address.address, port: 0, priority: 0, weight: 0 }));
  const chosen = turns.next(targets, performance.now())?.address;
  return [...addresses].sort((a, b) => Number(b === chosen) - Number(a === chosen));
}

function notFound(host: string, error: NodeJS.ErrnoException | null): Error {
  const isMissing = error === null || error.code === 'ENOTFOUND' || error.code === 'ENODATA';
  const what = isMissing
    ? `DNS has no SRV records for ${host} (search domains do not apply, so give the full name)`
    : `The DNS lookup of ${host} failed: ${error.message}`;
  return new Error(what, { cause: error ?? undefined });
}
