import { asCaller, HAS_WRITE_ID, LEVEL_OF_CALLERS } from '@zkl/wire';
import type { Caller } from './caller.js';
import type { Permit } from './permit.js';

/**
 * Puts the caller before the writes of one stream or request, and keeps to the first name.
 *
 * A client takes CLIENT_FORGOTTEN to mean that nothing was applied which it has sent on this stream
 * alone, and sends that again under a new id. If one write were refused under one name, and the
 * next applied under another or under none, that one would be applied twice.
 */
export class WriteNamer {
  readonly #permit: Permit;
  #caller: Pick<Caller, 'name' | 'nameBytes'> | undefined;

  constructor(permit: Permit) {
    this.#permit = permit;
  }

  /** The caller has another name by now: its stream has to end. */
  get isOutdated(): boolean {
    return this.#caller !== undefined && this.#caller.name !== this.#permit.identity.caller.name;
  }

  /** A command as it goes into a log of this level. */
  named(command: Uint8Array, level: number): Uint8Array {
    if (level < LEVEL_OF_CALLERS || ((command[0] ?? 0) & HAS_WRITE_ID) === 0) return command;
    if (this.#caller === undefined) {
      if (!this.#permit.isEnforced) return command;
      const { name, nameBytes } = this.#permit.identity.caller;
      this.#caller = { name, nameBytes };
    }
    return asCaller(this.#caller.nameBytes, command, pooled);
  }
}

function pooled(bytes: number): Uint8Array {
  return Buffer.allocUnsafe(bytes);
}
