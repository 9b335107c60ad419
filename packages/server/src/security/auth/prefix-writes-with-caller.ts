import { asCaller, HAS_WRITE_ID, LEVEL_OF_CALLERS, tagOf } from '@zkl/wire';
import type { Caller } from './caller.ts';
import type { Permit } from './permit.ts';

/**
 * Prefixes the writes of one stream or request with the caller's name, which scopes their client
 * ids to that caller. The first name is used for all later writes.
 *
 * The name must not change, because a client that receives CLIENT_FORGOTTEN assumes that none of
 * the writes sent only on this stream was applied, and resends them under a new client id. If one
 * write were rejected under one name and the next applied under another (or none), the second would
 * be applied twice.
 */
export class CallerStamper {
  readonly #permit: Permit;
  #caller: Pick<Caller, 'name' | 'nameBytes'> | undefined;

  constructor(permit: Permit) {
    this.#permit = permit;
  }

  /**
   * True if a policy change has given the client another caller name. The stream must then be
   * closed.
   */
  get isOutdated(): boolean {
    return this.#caller !== undefined && this.#caller.name !== this.#permit.identity.caller.name;
  }

  /**
   * Returns the command with the caller's name prefixed. It is unchanged if the feature level is
   * too low for caller names, if it has no write id, or if the policy is not enforced.
   */
  named(command: Uint8Array, level: number): Uint8Array {
    if (level < LEVEL_OF_CALLERS || (tagOf(command) & HAS_WRITE_ID) === 0) return command;
    if (this.#caller === undefined) {
      // A ZooKeeper connection may change its caller, and never learns its own client ids.
      if (!this.#permit.isEnforced || this.#permit.origin.isZooKeeper === true) return command;
      const { name, nameBytes } = this.#permit.identity.caller;
      this.#caller = { name, nameBytes };
    }
    return asCaller(this.#caller.nameBytes, command, pooled);
  }
}

/** Allocates a small command from the pool of Node.js, which is faster than its own memory. */
export function pooled(bytes: number): Uint8Array {
  return Buffer.allocUnsafe(bytes);
}
