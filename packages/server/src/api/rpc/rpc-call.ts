import type { IncomingHttpHeaders } from 'node:http2';
import { createContextKey, type HandlerContext } from '@connectrpc/connect';
import type { Permit } from '../../security/auth/permit.js';

/** Where Connect's context holds the permit. */
export const PERMIT = createContextKey<Permit | undefined>(undefined);

/** What the caller may do. Undefined on a server that checks and audits nothing. */
export function permitOf(context: HandlerContext): Permit | undefined {
  return context instanceof RpcCall ? context.permit : context.values.get(PERMIT);
}

/** A header of the request, by its name in lower case; empty when there is none. */
export function headerOf(context: HandlerContext, name: string): string {
  return String((context instanceof RpcCall ? context.headers?.[name] : context.requestHeader.get(name)) ?? '');
}

/** What services use of Connect's context, made without an AbortController: that costs more than all the rest of a call. */
export type RpcContext = Pick<HandlerContext, 'timeoutMs' | 'method'> & {
  readonly signal: Pick<AbortSignal, 'aborted' | 'reason' | 'addEventListener' | 'removeEventListener'>;
};

/** One call without Connect: its deadline, and who wants to know when the caller goes away. */
export class RpcCall implements RpcContext {
  readonly method: HandlerContext['method'];
  readonly signal: Cancellation = new Cancellation();
  readonly permit: Permit | undefined;
  /** It came on a direct connection, whose calls share one permit. */
  readonly isDirect: boolean;
  /** Undefined on a direct connection. */
  readonly headers: IncomingHttpHeaders | undefined;
  readonly #timeoutMs: number | undefined;

  /** `timeoutMs`: what the caller gave, undefined for no limit. */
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

  /** Read once, in the turn in which the call came. */
  timeoutMs(): number | undefined {
    return this.#timeoutMs;
  }
}

/** The part of an AbortSignal that services use; it aborts once, when the caller goes away. */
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
