import { toBinary, type DescMethod, type DescMethodBiDiStreaming } from '@bufbuild/protobuf';
import { base64Encode } from '@bufbuild/protobuf/wire';
import { AuthService, ClusterService, ErrorDetailSchema, HistoryService, SessionService } from '@zkl/protocol/lean';
import { InspectService } from '@zkl/protocol/lean-inspect';
import type { Client } from '../client/api/client.ts';
import { ENDED } from '../transport/channel/call-results.ts';
import type { ChannelStream, Refusal, StreamEnd } from '../transport/channel/channel.ts';
import type { Caller } from '../engine/caller.ts';
import type { ClusterAccess } from '../engine/cluster-access.ts';
import type { Endpoint } from '../engine/cluster/endpoint.ts';
import { isTlsFailure, ownRefusal } from '../transport/errors/call-failure.ts';

/** How often the members and the leader are looked up while calls pass, in milliseconds. */
const DISCOVERY_MS = 1_000;
/** A server that has been silent for this long is pinged, and must respond in `PING_TIMEOUT_MS`. */
const SILENCE_MS = 500;
const PING_TIMEOUT_MS = 2_000;

/** An error in the JSON format of the Connect protocol. */
export interface ConnectErrorJson {
  readonly code: string;
  readonly message: string;
  readonly details: readonly { readonly type: string; readonly value: string }[];
}

export interface RelayListener {
  onMessage(message: Uint8Array): void;
  /** Called once, unless the call was cancelled. With `lost`, the call may have taken effect. */
  onEnd(end: 'ok' | 'lost' | ConnectErrorJson): void;
}

/**
 * Passes the encoded calls of a browser's client to any available server, with the connections and
 * the credentials of a Node.js client. It tries another server only if the request was certainly
 * not sent, because only the browser's client knows which calls are safe to repeat.
 */
export class Relay {
  readonly #client: Client;
  readonly #access: ClusterAccess;
  readonly #methods: ReadonlyMap<string, DescMethod>;
  #discoveredAtMs = -Infinity;

  constructor(client: Client) {
    this.#client = client;
    this.#access = (client as Client & { caller: Caller }).caller.clusterAccess;
    // The relayed calls include sessions and watches.
    this.#access.router.preference.preferAlways();
    const methods = [
      AuthService.method.whoAmI,
      SessionService.method.exchange,
      ...[ClusterService, HistoryService, InspectService].flatMap((service) => service.methods),
    ];
    this.#methods = new Map(methods.map((method) => [`/${method.parent.typeName}/${method.name}`, method]));
  }

  /** How the method with this URL path responds; undefined if it is not relayed. */
  kindOf(path: string): 'unary' | 'stream' | undefined {
    const method = this.#methods.get(path);
    return method && (method.methodKind === 'unary' ? 'unary' : 'stream');
  }

  /** Sends a request for a path that `kindOf` accepts. Returns a function that cancels the call. */
  call(path: string, request: Uint8Array, listener: RelayListener): () => void {
    this.#discover();
    const method = this.#methods.get(path) as DescMethodBiDiStreaming;
    const tried = new Set<Endpoint>();
    let stream: ChannelStream | undefined;
    const attempt = (): void => {
      const endpoint = this.#pick(tried);
      if (endpoint === undefined) return listener.onEnd('lost');
      if (performance.now() - endpoint.first.lastResponseAtMs > SILENCE_MS)
        endpoint.first.channel.probe(PING_TIMEOUT_MS);
      stream = endpoint.first.channel.openStream!(method, {
        onMessage: (message) => {
          endpoint.first.answered();
          listener.onMessage(message);
        },
        onDrain: () => undefined,
        onEnd: (end) => {
          this.#record(endpoint, end);
          if (end.kind === 'lost' ? !end.sent : end.kind === 'refused' && isTlsFailure(end)) attempt();
          else listener.onEnd(resultOf(end));
        },
      });
      stream.send(request);
      stream.end?.();
    };
    attempt();
    return () => stream?.close();
  }

  /** Prefers the leader. Skips discovered servers until they are known to be of this cluster. */
  #pick(tried: Set<Endpoint>): Endpoint | undefined {
    const { router, route, clusterUuids } = this.#access;
    for (let endpoint; (endpoint = router.pick(route, tried)) !== undefined;) {
      tried.add(endpoint);
      if (clusterUuids.vouchesFor(endpoint)) return endpoint;
    }
    return undefined;
  }

  #record(endpoint: Endpoint, end: StreamEnd): void {
    const { router, options } = this.#access;
    if (end === ENDED) endpoint.succeeded();
    else if (end.kind !== 'refused' || isTlsFailure(end)) router.failed(endpoint);
    else options.tokens?.onRefused(end.detail?.code);
  }

  /** The relayed responses are not decoded, so the client must ask for the leader itself. */
  #discover(): void {
    if (performance.now() - this.#discoveredAtMs < DISCOVERY_MS) return;
    this.#discoveredAtMs = Infinity;
    const done = (): void => void (this.#discoveredAtMs = performance.now());
    this.#client.cluster.members().then(done, done);
  }
}

function resultOf(end: StreamEnd): Parameters<RelayListener['onEnd']>[0] {
  if (end.kind === 'unimplemented') return { code: 'unimplemented', message: '', details: [] };
  if (end.kind === 'refused') return toErrorJson(end);
  return end === ENDED ? 'ok' : 'lost';
}

/** The error for a caller that the relay's owner does not accept. */
export function unauthorizedError(message: string): ConnectErrorJson {
  return toErrorJson({ ...ownRefusal('NO_AUTH', message, false), code: 'permission_denied', message });
}

function toErrorJson({ code, message, detail }: Refusal): ConnectErrorJson {
  const value = detail && base64Encode(toBinary(ErrorDetailSchema, detail), 'std_raw');
  return { code, message, details: value === undefined ? [] : [{ type: ErrorDetailSchema.typeName, value }] };
}
