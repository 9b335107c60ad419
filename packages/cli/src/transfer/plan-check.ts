import { Inspector } from '@zkl/client-sdk/inspect';
import { callOptions, type Context } from '../framework/context.ts';
import { containerCopyOf } from './container-copy.ts';
import { refused } from './errors.ts';
import type { Step } from './plan-changes.ts';
import { Examples } from './print-progress.ts';
import { SEQUENCE_MAX } from './sequence-counters.ts';
import type { TransferOptions } from './transfer-options.ts';

/** The feature level from which counters can be advanced, and paths can be longer. */
const LEVEL_NEEDED = 5;
const SHORT_PATH_BYTES_MAX = 4_096;
const RAISE_LEVEL = 'Raise the feature level: see `level`.';

/**
 * Finds the ways in which the result of a plan would differ from its source. Each is refused before
 * the first write, or named in a note.
 */
export class PlanCheck {
  /** False once `finish` has found that the cluster cannot take `advance` steps. */
  canAdvance = true;
  #hasCopiedItems = false;
  readonly #options: TransferOptions;
  readonly #lacksKinds: boolean;
  readonly #acls = new Examples();
  readonly #wouldExpire = new Examples();
  readonly #otherKinds = new Examples();
  readonly #madePersistent = new Examples();
  readonly #ttls = new Examples();
  readonly #counters = new Examples();
  readonly #collisions = new Examples();
  readonly #exhausted = new Examples();
  readonly #longPaths = new Examples();
  readonly #lookalikes = new Examples();
  /** The paths beyond ASCII that only one side has, by their composed form. True for the source. */
  readonly #unmatched = new Map<string, boolean>();

  constructor(options: TransferOptions, lacksKinds: boolean) {
    this.#options = options;
    this.#lacksKinds = lacksKinds;
  }

  add({ kind, path, wanted, current, wouldCollide, next = 0, copy, isCopiedItem = false }: Step): void {
    this.#hasCopiedItems ||= isCopiedItem;
    if (next > SEQUENCE_MAX / 2) this.#exhausted.add(path);
    if (kind === 'advance') return (wouldCollide ? this.#collisions : this.#counters).add(path);
    if (wanted?.hasAcl && !current?.hasAcl) this.#acls.add(path);
    const isMadePersistent = containerCopyOf(path, wanted) === 'persistent';
    if (kind === 'create' && isMadePersistent) this.#madePersistent.add(path);
    if (kind === 'create' && wanted?.ttlMs !== undefined) this.#ttls.add(path);
    if (kind === 'create' && Buffer.byteLength(path) > SHORT_PATH_BYTES_MAX)
      this.#longPaths.add(`${path.slice(0, 60)}...`);
    if (wanted && current) {
      const isSameKind =
        (!wanted.container === !current.container || isMadePersistent) && wanted.ttlMs === current.ttlMs;
      if (wanted.data === undefined) return;
      // An equal value counts too: it would expire all the same, after `mv` has deleted its source.
      if (current.ttlMs !== undefined && wanted.ttlMs === undefined) this.#wouldExpire.add(path);
      else if (!this.#lacksKinds && !isSameKind) this.#otherKinds.add(path);
    } else if (copy === undefined && /[^ -~]/.test(path)) {
      const [composed, isWanted] = [path.normalize(), wanted !== undefined];
      if (this.#unmatched.get(composed) === !isWanted) this.#lookalikes.add(composed);
      this.#unmatched.set(composed, isWanted);
    }
  }

  /** Returns notes for the user. @throws CommandError if the plan must not be written. */
  async finish(context: Context, root: string): Promise<string[]> {
    const { dropAcls, force, overwrite } = this.#options;
    const notes: string[] = [];
    if (this.#wouldExpire.count > 0) {
      const what = `a lasting value would expire with ${this.#wouldExpire.describe('existing TTL znode')}`;
      throw refused('TTL_ZNODE', what, 'Delete such a znode first, or leave it out.');
    }
    if (this.#acls.count > 0) {
      const what = `${this.#acls.describe('znode')} would lack the ZooKeeper ACL of the original, which cannot be copied`;
      if (dropAcls !== true)
        throw refused('HAS_ACL', what, 'Use a ZooKeeper client, or pass --drop-acls and set the ACLs afterwards.');
      notes.push(`No ACL protects ${this.#acls.describe('znode')}. Set it with a ZooKeeper client.`);
    }
    if (this.#lookalikes.count > 0) {
      const what = `the source spells the name of ${this.#lookalikes.describe('existing znode')} in another Unicode form`;
      const hint = 'Clients would not find the new name. Rename the file or the znode, or pass --force.';
      if (force !== true && overwrite !== true) throw refused('LOOKALIKE_NAME', what, hint);
      notes.push(`Two names look the same: ${what}.`);
    }
    if (this.#otherKinds.count > 0)
      notes.push(
        `Kept the kind of ${this.#otherKinds.describe('existing znode')}: the source has another TTL or container flag.`,
      );
    if (this.#exhausted.count > 0)
      notes.push(
        `Over half of the sequence numbers of ${this.#exhausted.describe('znode')} are used up. Only deleting a znode resets them.`,
      );
    if (this.#madePersistent.count > 0)
      notes.push(
        `The cleanup would delete the value of ${this.#madePersistent.describe('container')}, so the copy is persistent.`,
      );
    if (this.#ttls.count > 0) notes.push(`The TTL of ${this.#ttls.describe('znode')} starts again.`);
    const needsLevel =
      this.#hasCopiedItems || this.#counters.count + this.#collisions.count + this.#longPaths.count > 0;
    return needsLevel && (await featureLevel(context, root)) < LEVEL_NEEDED ? [...notes, ...this.#belowLevel()] : notes;
  }

  #belowLevel(): string[] {
    const below = `below feature level ${LEVEL_NEEDED}`;
    if (this.#longPaths.count > 0) {
      const what = `${this.#longPaths.describe('path')} would exceed ${SHORT_PATH_BYTES_MAX} bytes, the limit ${below}`;
      throw refused('BAD_ARGUMENTS', what, RAISE_LEVEL);
    }
    if (this.#collisions.count > 0) {
      const what = `the sequence counter of ${this.#collisions.describe('znode')} cannot be copied ${below}, so new sequential children would collide with the copied ones`;
      throw refused('HAS_SEQUENCE', what, RAISE_LEVEL);
    }
    this.canAdvance = false;
    if (this.#counters.count === 0) return [];
    return [
      `The sequence counter of ${this.#counters.describe('znode')} cannot be copied ${below}: its numbers will repeat.`,
    ];
  }
}

/** Unlike `cluster.level`, this needs no right other than `read` at the root of the subtree. */
async function featureLevel(context: Context, root: string): Promise<number> {
  const inspector = new Inspector(await context.connection.client());
  return (await inspector.listAttributes(root, callOptions(context))).featureLevel;
}
