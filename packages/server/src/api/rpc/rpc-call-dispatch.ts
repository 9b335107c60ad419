import type { ConnectError } from '@connectrpc/connect';
import { codeToString } from '@connectrpc/connect/protocol-connect';
import { ErrorDetailSchema, type ErrorDetail } from '@zkl/protocol';
import type { Permit } from '../../security/auth/permit.ts';
import type { RpcStream } from './rpc-stream.ts';

/** The outcome of a unary call. `unimplemented` means that the server has no such method. */
export type CallAnswer =
  | { readonly kind: 'answer'; readonly message: Uint8Array }
  | {
      readonly kind: 'refused';
      /** The status code as Connect spells it, such as `not_found` or `unavailable`. */
      readonly code: string;
      readonly message: string;
      readonly detail: ErrorDetail | undefined;
    }
  | { readonly kind: 'unimplemented' };

/**
 * The boundary between transports and services on the paths that bypass the Connect library.
 *
 * The gRPC engine, direct connections and the simulator all deliver whole messages in order, but
 * frame them differently. This directory holds what they share, so that each call is implemented
 * once: the call and stream interfaces, the session and watch streams, and the encoding of errors.
 */
export interface RpcCalls {
  /**
   * Serves a unary call.
   *
   * @param path - The method, such as `/zkl.v1.ZnodeService/Create`.
   * @param timeoutMs - The client's timeout, or undefined if it set none.
   * @param done - Called once, never synchronously.
   * @param permit - The connection's permit. Without one the caller is `anyone`.
   * @returns A function that cancels the call.
   */
  call(
    path: string,
    message: Uint8Array,
    timeoutMs: number | undefined,
    done: (answer: CallAnswer) => void,
    permit?: Permit,
    address?: string,
  ): () => void;
  isStream(path: string): boolean;
  /** Serves a streaming call. Returns false if `path` is no streaming method. */
  stream(path: string, stream: RpcStream, permit?: Permit): boolean;
}

/** Converts a `ConnectError` to the transport-independent outcome of a failed call. */
export function refusalOf(error: ConnectError): Extract<CallAnswer, { kind: 'refused' }> {
  const [detail] = error.findDetails(ErrorDetailSchema);
  return { kind: 'refused', code: codeToString(error.code), message: error.rawMessage, detail };
}
