import type { IncomingHttpHeaders } from 'node:http2';
import { Code, ConnectError, createContextKey, type HandlerContext } from '@connectrpc/connect';
import type { ConnectionCharges } from '../../coordination/client-limits/connection-usage.ts';
import type { Permit } from '../../security/auth/permit.ts';

/** The key under which Connect's handler context stores the caller's permit and address. */
export const CALL = createContextKey<RpcCall | undefined>(undefined);
export const CALL_HOLDING = createContextKey<ConnectionCharges | undefined>(undefined);
/** Set for a unary Connect call in JSON. If a service sets `body`, that is the response. */
export const JSON_RESPONSE = createContextKey<{ body?: Uint8Array } | undefined>(undefined);

/**
 * Returns the caller's permit (identity and grants). Undefined if the server has neither access
 * control nor auditing of writes.
 */
export function permitOf(context: HandlerContext): Permit | undefined {
  return callOf(context)?.permit;
}

/** Returns the IP address of the client's connection. */
export function addressOf(context: HandlerContext): string | undefined {
  return callOf(context)?.address;
}

function callOf(context: HandlerContext): RpcCall | undefined {
  return context instanceof RpcCall ? context : context.values.get(CALL);
}

/** Returns a request header by its lowercase name, or an empty string if it is missing. */
export function headerOf(context: HandlerContext, name: string): string {
  return String((context instanceof RpcCall ? context.headers?.[name] : context.requestHeader.get(name)) ?? '');
}

/**
 * The part of Connect's handler context that the services use. It can be implemented without an
 * `AbortController`, which would cost more CPU time than the rest of a call.
 */
export type RpcContext = Pick<HandlerContext, 'timeoutMs' | 'method'> & {
  readonly signal: Pick<AbortSignal, 'aborted' | 'reason'> &
    Pick<Cancellation, 'addEventListener' | 'removeEventListener'>;
};

/**
 * The handler context of a call that bypasses Connect: its permit, timeout and cancellation
 * signal.
 */
export class RpcCall implements RpcContext {
  readonly method: HandlerContext['method'];
  readonly signal: Cancellation = new Cancellation();
  readonly permit: Permit | undefined;
  /** True if the call came over a direct connection, where all calls share one permit. */
  readonly isDirect: boolean;
  /** The HTTP/2 request headers; undefined on a direct connection. */
  readonly headers: IncomingHttpHeaders | undefined;
  address: string | undefined;
  readonly #timeoutMs: number | undefined;
  readonly #startedMs: number;

  /** @param timeoutMs - What is left of the client's timeout, or undefined if it set none. */
  constructor(
    method: HandlerContext['method'],
    timeoutMs: number | undefined,
    permit: Permit | undefined,
    headers?: IncomingHttpHeaders,
  ) {
    this.permit = permit;
    this.headers = headers;
    this.isDirect = headers === undefined;
    this.method = method;
    this.#timeoutMs = timeoutMs;
    this.#startedMs = timeoutMs === undefined ? 0 : performance.now();
  }

  /** Returns the remaining time, as Connect does. */
  timeoutMs(): number | undefined {
    return this.#timeoutMs === undefined ? undefined : this.#timeoutMs - (performance.now() - this.#startedMs);
  }
}

/**
 * A lightweight `AbortSignal` with only the members that services use. It aborts once, when the
 * client cancels or disconnects.
 */
class Cancellation {
  aborted = false;
  readonly reason = undefined;
  #listener: (() => void) | undefined;
  #others: Set<() => void> | undefined;

  addEventListener(_type: 'abort', listener: () => void): void {
    if (this.#listener === undefined) this.#listener = listener;
    else (this.#others ??= new Set()).add(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    if (this.#listener === listener) this.#listener = undefined;
    else this.#others?.delete(listener);
  }

  throwIfAborted(): void {
    if (this.aborted) throw new ConnectError('the call was cancelled', Code.Canceled);
  }

  abort(): void {
    if (this.aborted) return;
    this.aborted = true;
    this.#listener?.();
    for (const listener of this.#others ?? []) listener();
  }
}
