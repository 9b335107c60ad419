/** What `undo` tells about the znodes that do not simply go back. */
import { Examples } from '../../transfer/print-progress.ts';

/** With one of these, the result may be incomplete or wrong, and the exit code is 4. */
const LOSSES = {
  unknownDeletion: (what) =>
    `Not restored: ${what}, which may have been consumed or released. If one was not, undo that znode alone.`,
  unknownValue: (what) =>
    `Kept the newer state of ${what}, which may be a fencing token, a copied queue item or a lease. If it is wrong, set or delete it, or undo a TTL znode alone.`,
  diverged: (what) =>
    `After the mistake, clients continued from a wrong state of ${what}. Their last value stays, and lacks what was there before, such as a count or a job's earlier runs. ` +
    '`history <path>` shows both values. If work would repeat without the earlier one, set a value that includes it.',
  forgotten: (what) =>
    `The last state of ${what} is beyond the change history. Jobs, items and sequential znodes are not restored. ` +
    'A fenced value or TTL znode may be wrong, or lack later work, which would then repeat.',
  lostCounter: (what) =>
    `Not restored: ${what}, created after the earlier state. The numbers of sequential children start again there.`,
  blocked: (what) => `Not restored: ${what}, whose path is now an ephemeral znode, or whose parent cannot return.`,
  overwritten: (what) =>
    `Not taken back: ${what}, which a later write has changed, or given a child. Take that write back too, or set the right value: \`history <path>\` shows the values.`,
  ttl: (what) => `A client has created ${what} again, and so added or removed a TTL. Only a new znode can change that.`,
  quota: (what) =>
    `Not restored: the quota of ${what}. Use \`quota set\`. Only a backup has the limits, which \`undo --from\` shows here.`,
} satisfies Record<string, (what: string) => string>;

const NOTES = {
  newer: (what) => `Kept the newer state of ${what} of jobs, queues or locks.`,
  fenced: (what) => `Kept what a lock holder has last written to ${what}. To go back further, undo that znode alone.`,
  fencedRoot: (what) =>
    `${what} is a fenced value, and loses what lock holders have written since. To keep that, undo its parent.`,
  counter: (what) => `Kept ${what}, whose sequence counter a deletion would reset.`,
  presumed: (what) => `Left out ${what}, created after the earlier state and then consumed or released.`,
  raised: (what) => `Raised the fencing token in ${what}. Holders must acquire their lock again.`,
  admitted: (what) =>
    `The fencing token in ${what} still admits the holder of the value that goes back. If that holder may write again, acquire the lock and call \`fencedGet\`.`,
  acknowledged: (what) =>
    `Left out ${what}, which consumers have acknowledged since. If an item was not processed, enqueue it again: \`history <path>\` has its value.`,
  droppedRun: (what) => `A run of the job in ${what} was in progress at the deletion. It is not repeated.`,
} satisfies Record<string, (what: string) => string>;

export type Remark = keyof typeof LOSSES | keyof typeof NOTES;

/** Collects the remarks about each path. */
export class ZnodeWarnings {
  /** The paths with a remark that makes the result incomplete. */
  readonly losses = new Set<string>();
  readonly #paths = new Map<string, Examples>();

  add(remark: Remark, path: string, detail?: string): void {
    if (remark in LOSSES) this.losses.add(path);
    this.#paths.getOrInsertComputed(remark, () => new Examples()).add(detail ? `${path} ${detail}` : path);
  }

  /** The losses come last, where they are seen. */
  notes(): string[] {
    return Object.entries({ ...NOTES, ...LOSSES }).flatMap(([remark, text]) => {
      const paths = this.#paths.get(remark);
      return paths ? [text(paths.describe('znode'))] : [];
    });
  }
}
