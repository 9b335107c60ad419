import { create, type MessageInitShape } from '@bufbuild/protobuf';
import type { ServerId } from '@zkl/consensus';
import { peerV1 } from '@zkl/protocol';
import type { TcpPeerTransport } from './tcp-peer-transport.ts';

export type PeerQuery = Omit<MessageInitShape<typeof peerV1.QuerySchema>, '$typeName' | 'id'>;
export type PeerResponse = Omit<peerV1.QueryResponse, '$typeName' | '$unknown' | 'id'>;

/** Queries share the connection with consensus, so a slow peer must not accumulate them. */
const PENDING_MAX = 16;
/** A query without a response counts toward `PENDING_MAX` for this long. */
export const QUERY_TIMEOUT_MS = 2_000;

/** Request and response between servers, as control messages, for InspectService. */
export class PeerQueries {
  readonly #transport: Pick<TcpPeerTransport, 'on' | 'sendControl'>;
  readonly #pending = new Map<ServerId, Map<number, (response?: PeerResponse) => void>>();
  /** Based on the time, so that a response to this server's previous run matches no query. */
  #nextId = Date.now() >>> 0;

  constructor(
    transport: Pick<TcpPeerTransport, 'on' | 'sendControl'>,
    respond: (query: peerV1.Query) => PeerResponse | Promise<PeerResponse>,
  ) {
    this.#transport = transport;
    transport.on('query', (from, query) => {
      const send = (response: PeerResponse): void => {
        const value = create(peerV1.QueryResponseSchema, { ...response, id: query.id });
        transport.sendControl(from, { case: 'queryResponse', value });
      };
      const response = respond(query);
      if (!(response instanceof Promise)) send(response);
      // A server that began to stop meanwhile may be unable to report. The query then times out.
      else response.then(send).catch(() => undefined);
    });
    transport.on('queryResponse', (from, response) => this.#pending.get(from)?.get(response.id)?.(response));
  }

  /** Resolves with undefined if the peer does not respond within `waitMs`. */
  send(to: ServerId, query: PeerQuery, waitMs: number): Promise<PeerResponse | undefined> {
    const pending = this.#pending.getOrInsertComputed(to, () => new Map());
    if (pending.size >= PENDING_MAX) return Promise.resolve(undefined);
    const id = this.#nextId++ >>> 0;
    return new Promise((resolve) => {
      const settle = (response?: PeerResponse): void => {
        for (const timer of timers) clearTimeout(timer);
        pending.delete(id);
        resolve(response);
      };
      const timers = [
        setTimeout(() => resolve(undefined), waitMs),
        setTimeout(() => settle(), QUERY_TIMEOUT_MS).unref(),
      ];
      pending.set(id, settle);
      this.#transport.sendControl(to, { case: 'query', value: create(peerV1.QuerySchema, { ...query, id }) });
    });
  }
}
