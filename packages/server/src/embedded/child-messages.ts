import type { ServerStatus } from '../api/services/cluster-service.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import type { ResyncOptions } from '../replica/resync.ts';
import type { LogLine } from './child-logs.ts';
import type { SerializedError } from './serialized-error.ts';
import type { ServerBackend } from './server-backend.ts';

/** How often the child sends its `View`. */
export const VIEW_EVERY_MS = 100;

/** The values behind the synchronous members of `ZklServer`. */
export interface View extends Pick<ServerBackend, 'members' | 'address' | 'adminAddress' | 'connections'> {
  readonly status: ServerStatus;
}

/** A call of a method of the child's server. */
export type Call =
  | { readonly method: 'reload' | 'leave' }
  | { readonly method: 'expireSession'; readonly sessionId: bigint }
  | { readonly method: 'resync'; readonly options: ResyncOptions }
  | { readonly method: 'stop'; readonly graceful: boolean };

/** A message from the application. Options travel here because `ps` would show their secrets. */
export type ToChild =
  | { readonly kind: 'start'; readonly options: ServerOptions; readonly logs: boolean }
  | { readonly kind: 'call'; readonly id: number; readonly call: Call }
  | { readonly kind: 'drained' };

/** A message from the child. Once it has started, a `view` precedes each that settles a promise. */
export type FromChild =
  | { readonly kind: 'started'; readonly options: ServerOptions }
  | { readonly kind: 'view'; readonly view: View }
  | { readonly kind: 'ready' }
  | { readonly kind: 'failed'; readonly error: SerializedError }
  | { readonly kind: 'reply'; readonly id: number; readonly result?: unknown; readonly error?: SerializedError }
  | { readonly kind: 'log'; readonly line: LogLine };
