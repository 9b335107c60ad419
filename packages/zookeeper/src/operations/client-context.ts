import type { ReadSteps } from '@zkl/state-machine';
import type { Link } from '../host-interface.ts';
import type { JuteWriter } from '../jute.ts';
import type { Watcher, WatchIndex } from '../watches/watch-index.ts';
import type { AuthIds } from './auth-ids.ts';

/** What operations need to know about the client that sent them. */
export interface ClientContext extends Watcher {
  readonly link: Link;
  readonly auth: AuthIds;
  readonly watches: WatchIndex;
  readonly responseBytesMax: number;
  readonly frameBytesMax: number;
}

/** An error number, or a function that writes the body of a successful response. */
export type Response = number | ((out: JuteWriter) => unknown);

/** A successful response without a body. */
export const EMPTY: Response = () => undefined;

/** The paths or names that one step of a large read handles, in a few milliseconds at most. */
export const STEP_ITEMS = 1_000;

/** A decoded request that this server answers from its own state, when its turn has come. */
export interface Read {
  readonly path: string | undefined;
  /** True if the cost depends on the number of znodes or paths involved. */
  readonly isScan: boolean;
  /** The number of operations or paths, if the request has several. */
  readonly parts?: number;
  /** Whether `run` would take several steps now. Only scans have it. */
  isLarge?(client: ClientContext): boolean;
  /** The response must be written before the state changes. */
  run(client: ClientContext): Response | ReadSteps<Response>;
}
