/** What `undo` says about the clients that write beside the mistake, and beside the command. */
import { listChanges, type PastChange } from '@zkl/client-sdk/internal';
import { hexZxid } from '../base/zxid.js';
import { callOptions, type Context } from '../framework/context.js';
import { isWrite, type Step } from '../transfer/plan.js';
import { Examples } from '../transfer/report.js';
import { type Activity, authorsOf, byZxid, describeWrites, optionsFor } from './activities.js';
import { changesOf, type Write } from './operations.js';
import type { RecentChanges } from './recent-changes.js';
import type { EarlierTree } from './target.js';
import { undoLine } from './undo-line.js';

interface StoppedUndo {
  readonly past: EarlierTree;
  readonly isDefault: boolean;
  readonly present: { readonly zxid: bigint };
  readonly recent: RecentChanges;
  /** The words of the options that a printed command needs too. */
  readonly kept: readonly string[];
}

/** Finds the znodes on which a plain `undo` takes back other clients than the first change's. */
export class OtherClients {
  readonly #past: EarlierTree;
  readonly #recent: RecentChanges;
  /** Empty if there is no choice between clients. */
  readonly #mistake: readonly Write[];
  readonly #authors: ReadonlySet<bigint>;
  readonly #paths = new Examples();

  constructor(past: EarlierTree, recent: RecentChanges) {
    this.#past = past;
    this.#recent = recent;
    const mistake = (hasChoice(past, recent) && firstChange(recent.timeline.activities, past.zxid)) || [];
    this.#mistake = authorsOf(mistake).length > 0 ? mistake : [];
    this.#authors = new Set(this.#mistake.map(({ author }) => author));
  }

  inspect(step: Step): void {
    if (this.#mistake.length === 0 || !isWrite(step) || step.kind === 'advance') return;
    const { znodes } = this.#recent;
    if (znodes.recipes.policyOf(step.path).kind !== 'rewind') return;
    const changes = znodes.after(step.path, this.#past.zxid);
    if (changes.some(({ author }) => author !== 0n && !this.#authors.has(author))) this.#paths.add(step.path);
  }

  /** Call it after each step has been inspected. */
  notes(): string[] {
    if (this.#paths.count === 0) return [];
    return [
      `This also takes back what other clients have written to ${this.#paths.describe('znode')}. To take back only the client behind ${describeWrites(this.#mistake)}, pass ${optionsFor(this.#mistake).join(' ')}.`,
    ];
  }
}

/** What to do after other clients have stopped a plain `undo`. Undefined if `--by` cannot help. */
export async function revertHint(
  context: Context,
  { past, isDefault, present, recent, kept }: StoppedUndo,
): Promise<string | undefined> {
  const { root, zxid: at } = past;
  if (!hasChoice(past, recent)) return undefined;
  const { activities, reactions } = recent.timeline;
  const meanwhile = await changesSince(context, root, present.zxid);
  const authors = new Set(meanwhile.map(({ author }) => author));
  const paths = new Set(meanwhile.map(({ path }) => path));
  const isHeartbeat = ({ writes }: Activity): boolean =>
    changesOf(writes).every(({ author, path }) => authors.has(author) && paths.has(path));
  const others = activities.filter((each) => !isHeartbeat(each));
  // The default may itself have been a heartbeat.
  const mistake = firstChange(others, at) ?? (isDefault ? reactions.lastChange(others) : undefined);
  if (mistake === undefined || authorsOf(mistake).length === 0) return undefined;
  // A backup file has only the state at its own zxid.
  const before = mistake[0]!.zxid > at ? at : mistake[0]!.zxid - 1n;
  const line = undoLine(context, root, before, '--by', authorsOf(mistake).join(), ...kept);
  if (mistake.some(({ author }) => authors.has(author)))
    return `Stop the client that writes there, which is also behind ${describeWrites(mistake)}. To take that back, with all its later writes, run ${line}.`;
  return `Other clients keep writing there. To take back only the client behind ${describeWrites(mistake)}, run ${line}.`;
}

/** The author of this command's own write, if the servers can tell. */
export async function authorAt(context: Context, root: string, zxid: bigint): Promise<string | undefined> {
  const own = (await changesSince(context, root, zxid - 1n)).find((change) => change.zxid === zxid);
  return own && own.author !== 0n ? hexZxid(own.author) : undefined;
}

/** Whether this is a plain `undo` that could be one with `--by`. */
function hasChoice({ zxid, by, isForeign }: EarlierTree, { listing }: RecentChanges): boolean {
  return by === undefined && !isForeign && listing.rememberedAfter <= zxid;
}

/** The writes after a zxid of the first activity that has any. Heartbeats count only if chosen. */
function firstChange(activities: readonly Activity[], at: bigint): readonly Write[] | undefined {
  const [first] = activities
    .filter(({ kind, writes }) => kind !== 'repeated' || writes[0]!.zxid === at + 1n)
    .map(({ writes }) => writes.filter(({ zxid }) => zxid > at))
    .filter((writes) => writes.length > 0)
    .sort((a, b) => byZxid(a[0]!, b[0]!));
  return first;
}

/** Empty if they cannot be listed, because a missing hint must not hide the command's result. */
async function changesSince(context: Context, root: string, since: bigint): Promise<readonly PastChange[]> {
  try {
    const [client, call] = [await context.connection.client(), callOptions(context)];
    const { zxid } = await client.multiRead([{ get: root }], call);
    const { changes } = await listChanges(client, root, zxid, () => true, call);
    return changes.filter((change) => change.zxid > since);
  } catch {
    return [];
  }
}
