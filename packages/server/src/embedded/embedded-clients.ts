import type { Client, NodeClientOptions } from '@zkl/client-sdk';
import { ServerError } from '../base/errors/server-error.ts';
import { formatAddress, type MemberAddress, type Members } from '../options/parse-member-addresses.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import { autoAuthorityOf } from '../security/tls/auto-certificates.ts';
import type { Drain } from '@zkl/client-sdk/internal';

/** Options of `ZklServer.client`: those of `createClient`, without the endpoints. */
export type EmbeddedClientOptions = Omit<NodeClientOptions, 'endpoints'>;

/** The most endpoints that a client accepts. */
export const ENDPOINTS_MAX = 64;
const WILDCARD_HOSTS: readonly string[] = ['0.0.0.0', '::', '*'];

/** The URL at which clients reach this server. Its certificate is for the member's host name. */
export function ownUrl(options: ServerOptions, listening: MemberAddress): string {
  const { host, port } = options.ownAddress;
  return urlOf(options, { host: WILDCARD_HOSTS.includes(host) ? '127.0.0.1' : host, port: port || listening.port });
}

/** While TLS is optional, other members may not offer it yet. */
function urlOf({ tls }: ServerOptions, address: MemberAddress): string {
  return `${tls.mode === 'required' || tls.mode === 'auto' ? 'https' : 'http'}://${formatAddress(address)}`;
}

/** The clients that an embedded server has handed out, and closes when it stops. */
export class EmbeddedClients {
  readonly #clients: Client[] = [];
  readonly #drains: Drain[] = [];
  #isClosed = false;

  async create(
    server: ServerOptions,
    listening: MemberAddress,
    members: Members,
    options: EmbeddedClientOptions,
  ): Promise<Client> {
    // Loaded on demand, so that a standalone server does not pay for the client's code.
    const { createClient } = await import('@zkl/client-sdk');
    const { drainOf } = await import('@zkl/client-sdk/internal');
    if (this.#isClosed) throw new ServerError('CONFIGURATION', 'cannot create a client: the server was stopped');
    const others = [...members].filter(([id]) => id !== server.serverId).map(([, address]) => address);
    // A server that has just joined may not have the member list yet.
    const peers = (others.length > 0 ? others : server.join).map((address) => urlOf(server, address));
    const urls = [ownUrl(server, listening), ...peers].slice(0, ENDPOINTS_MAX);
    const usesTls = options.tls !== undefined || urls[0]?.startsWith('https:') === true;
    const client = createClient({
      ...options,
      endpoints: usesTls ? urls.map((url) => url.replace(/^http:/, 'https:')) : urls,
      tls: usesTls ? { caFile: autoAuthorityOf(server) ?? server.tls.caFile, ...options.tls } : undefined,
    });
    this.#clients.push(client);
    this.#drains.push(drainOf(client));
    return client;
  }

  /** Whether the caller is a function that one of the clients waits for when it closes. */
  get isCallerRunning(): boolean {
    return this.#drains.some((drain) => drain.enclosing().length > 0);
  }

  /** Resolves when the clients have closed, which `close` does not await inside such a function. */
  closed(): Promise<unknown> {
    return Promise.all(this.#drains.map((drain) => drain.closed));
  }

  /** Closes the clients. Returns undefined if there are none. */
  close(): Promise<unknown> | undefined {
    this.#isClosed = true;
    return this.#clients.length === 0 ? undefined : Promise.all(this.#clients.map((client) => client.close()));
  }
}
