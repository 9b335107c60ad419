/**
 * An application holds a `ZklServer`, whose back end is either `LocalServer`, in the same process,
 * or `ChildServer`, which forwards to a `LocalServer` in a child process. The child keeps the
 * application's event loop, thread pool and heap from delaying the cluster. A worker thread would
 * not do, because it shares the thread pool that writes the log.
 */
import type { ServerStatus } from '../api/services/cluster-service.ts';
import type { ServerError } from '../base/errors/server-error.ts';
import type { MemberAddress, Members } from '../options/parse-member-addresses.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import type { ResyncOptions } from '../replica/resync.ts';

/** A started server. `ZklServer` documents the members that it shares. */
export interface ServerBackend {
  /** The options in effect, including the id that a joining server was given. */
  readonly options: ServerOptions;
  readonly members: Members;
  readonly address: MemberAddress;
  readonly adminAddress: MemberAddress | undefined;
  readonly connections: number;
  readonly ready: Promise<void>;
  readonly failed: Promise<ServerError>;
  status(): ServerStatus;
  reload(): Promise<void>;
  expireSession(sessionId: bigint): Promise<boolean>;
  leave(): Promise<void>;
  resync(options: ResyncOptions): Promise<void>;
  /** Stops being ready at once, but serves until `drained`, so that clients can finish. */
  stop(graceful: boolean, drained?: Promise<unknown>): Promise<void>;
}
