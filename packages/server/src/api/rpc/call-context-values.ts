import type { IncomingHttpHeaders } from 'node:http2';
import { createContextKey, type HandlerContext } from '@connectrpc/connect';
import type { ConnectionCharges } from '../../coordination/client-limits/connection-usage.js';
import type { Permit } from '../../security/auth/permit.js';

/** The key under which Connect's handler context stores the caller's permit. */
export const PERMIT = createContextKey<Permit | undefined>(undefined);
export const CALL_HOLDING = createContextKey<ConnectionCharges | undefined>(undefined);
export const REMOTE_ADDRESS = createContextKey<string | undefined>(undefined);
/** Set for a unary Connect call in JSON. If a service sets `body`, that is the response. */
export const JSON_RESPONSE = createContextKey<{ body?: Uint8Array } | undefined>(undefined);

/**
 * Returns the caller's permit (identity and grants). Undefined if the server has neither access
 * control nor auditing of writes.
 */
export function permitOf(context: HandlerContext): Permit | undefined {
  return context instanceof RpcCall ? context.permit : context.values.get(PERMIT);
}

/** Returns the IP address of the client's connection. */
export function addressOf(context: HandlerContext): string | undefined {
  return context instanceof RpcCall ? context.address : context.values.get(REMOTE_ADDRESS);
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
 * The handler context of a unary call that bypasses Connect: its permit, timeout and cancellation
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

  /** @param timeoutMs - The client's timeout, or undefined if it set none. */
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
  }

  /**
   * Returns the client's original timeout, not the remaining time as Connect does. Services read it
   * once, as the call arrives.
   */
  timeoutMs(): number | undefined {
    return this.#timeoutMs;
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

  abort(): void {
    if (this.aborted) return;
    this.aborted = true;
    this.#listener?.();
    for (const listener of this.#others ?? []) listener();
  }
}
