import { formatZxid, sameZxid, type Zxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { BackupError } from './backup-error.ts';
import type { FrameReader } from './frames.ts';

/**
 * Compares a replayed state with the digests that servers reported along the way. A server whose
 * state has diverged still sends the right log, but wrong digests until it has resynced. A digest
 * covers the whole state, so one that matches overrules all that differed up to its zxid.
 */
export class DigestCheck {
  #confirmed: Zxid | undefined;
  #mismatch: BackupError | undefined;

  /** The last zxid at which a digest matched. */
  get confirmed(): Zxid | undefined {
    return this.#confirmed;
  }

  /** The first mismatch that no digest has overruled. */
  get mismatch(): BackupError | undefined {
    return this.#mismatch;
  }

  /** Records the digest that a server had at the zxid of `state`, as read from `frames`. */
  compare(frames: FrameReader, state: ZnodeStateMachine, digest: string): void {
    const zxid = state.appliedZxid;
    if (state.digest === digest) {
      this.#confirmed = zxid;
      this.#mismatch = undefined;
    } else if (this.#confirmed === undefined || !sameZxid(this.#confirmed, zxid)) {
      this.#mismatch ??= frames.damaged(
        `the state at ${formatZxid(zxid)} has the digest ${state.digest}, but the server had ${digest}`,
      );
    }
  }
}
