import type { StreamEnd, UnaryResult } from '@zkl/client-sdk/internal/channels';

/** What a client sends on a simulated connection. `id` identifies the call or the stream. */
export type ClientMessage =
  | {
      readonly kind: 'call';
      readonly id: number;
      readonly path: string;
      readonly bytes: Uint8Array;
      readonly timeoutMs: number | undefined;
    }
  | { readonly kind: 'open'; readonly id: number; readonly path: string }
  | { readonly kind: 'message'; readonly id: number; readonly bytes: Uint8Array }
  /** The client has cancelled a call or a stream. */
  | { readonly kind: 'cancel'; readonly id: number }
  /** Flow control: the client has consumed one message of the stream. */
  | { readonly kind: 'taken'; readonly id: number }
  | { readonly kind: 'ping' };

/** What a server sends on a simulated client connection. */
export type ServerMessage =
  | { readonly kind: 'settings' }
  | { readonly kind: 'answer'; readonly id: number; readonly bytes: Uint8Array }
  | { readonly kind: 'failure'; readonly id: number; readonly result: Exclude<UnaryResult<never>, { kind: 'answer' }> }
  | { readonly kind: 'message'; readonly id: number; readonly bytes: Uint8Array }
  | { readonly kind: 'end'; readonly id: number; readonly end: StreamEnd }
  | { readonly kind: 'taken'; readonly id: number }
  /** A part of a message has arrived at either end. */
  | { readonly kind: 'transfer' }
  | { readonly kind: 'pong' };

/** About the size of a frame without a message. */
const HEADER_BYTES = 9;

export function sizeOf(message: ClientMessage | ServerMessage): number {
  return HEADER_BYTES + ('bytes' in message ? message.bytes.byteLength : 0);
}
