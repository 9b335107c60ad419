/**
 * Finds the znodes that pruning keeps because a recipe has written them. No input has those that
 * are newer than itself, and without them a lock gets two holders, or work is lost or repeated.
 */

import {
  INSTANCES,
  isDoubtfulToken,
  isRecipeParent,
  LAYOUTS,
  listChanges,
  type UndoPolicy,
} from '@zkl/client-sdk/internal/tools';
import { callOptions, type Context } from '../framework/context.ts';
import { StandbyItems } from './copied-queue-items.ts';
import {
  Ancestors,
  type Entry,
  forEachItem,
  isBelow,
  nameOf,
  parentOf,
  toAbsolute,
  toRelative,
  type Tree,
} from './subtree-entry.ts';
import { type Destination, pairs } from './plan-changes.ts';
import type { Snapshot } from './read-live-subtree.ts';
import { spooled } from './sorted-spool.ts';

/** The recipe of an empty parent, which does not show who has used it. */
export const PARENT = 'parent';

/** Each layout once, under the first of its names, in the order of their precedence. */
export const RECIPES = Object.entries(LAYOUTS).flatMap(([recipe, layout], at) =>
  typeof layout === 'function' && Object.values(LAYOUTS).indexOf(layout) === at ? [{ recipe, layout }] : [],
);

/**
 * Whether a znode is merely named `token`. A number that is no zxid is a fencing token only if it
 * was written in one transaction with its existing parent, as by `fencedSet`.
 */
export function isSetting(path: string, { data, mzxid }: Entry, parent: Entry | undefined): boolean {
  return isDoubtfulToken(path, data) && (mzxid === undefined || mzxid !== parent?.mzxid || mzxid === parent.czxid);
}

/**
 * Returns the snapshot, which needs its attributes and zxids, with `recipe` set where a layout
 * recognizes the znode. The marks are spooled, because a queue can have more items than fit into
 * memory.
 *
 * @param isExport - The source says which items and jobs there are, which a directory does not.
 *   The items of a standby are then not marked, nor are jobs that have never had an instance here.
 */
export async function markRecipes(
  context: Context,
  source: Tree,
  snapshot: Snapshot,
  isExport: boolean,
): Promise<Destination & Tree> {
  const { root, zxid } = snapshot;
  const deleted = await deletedAttributes(context, snapshot);
  const ofJobs = new Set<string>();
  /** The jobs that have had an instance. Each sets the znode `instances` when it registers. */
  const started = new Set<string>();
  const isCopy = (path: string): boolean => ofJobs.has(path) && !started.has(path) && !started.has(parentOf(path));
  const standby = new StandbyItems();
  const tree = await spooled<Entry, Entry>(
    async (marks) => {
      const add = (path: string, recipe: string): void => {
        if (path === root || isBelow(path, root)) marks.add({ path: toRelative(root, path), data: undefined, recipe });
      };
      /** It is marked only if it has no children. Otherwise it stays or goes with them. */
      let parent: string | undefined;
      const ancestors = new Ancestors();
      await forEachItem(pairs(source, snapshot), context.signal, ([wanted, current]) => {
        if (current === undefined) return;
        const currentParent = ancestors.visit(current);
        const path = toAbsolute(root, current.path);
        const entry = deleted.has(path) ? { ...current, ...deleted.get(path) } : current;
        if (parent !== undefined && !isBelow(path, parent)) add(parent, PARENT);
        parent = entry.sequence && isRecipeParent(path, entry) ? path : undefined;
        // The value of an election's parent must not be cleared.
        if (parent !== undefined && entry.data?.length) add(parent, PARENT);
        standby.add(path, entry);
        if (entry.wasSet && nameOf(path) === INSTANCES) started.add(parentOf(path));
        if (entry.ephemeral || isSetting(path, entry, currentParent)) return;
        for (const { recipe, layout } of RECIPES) {
          layout(path, entry, (marked: string, policy: UndoPolicy) => {
            if (recipe === 'schedule') ofJobs.add(marked);
            // A `token` that the input has too does not make its parent a fenced value.
            if (wanted === undefined || policy.kind !== 'latest' || !policy.isOverlay) add(marked, recipe);
          });
        }
      });
      if (parent !== undefined) add(parent, PARENT);
    },
    function* (marks) {
      // A path keeps its first mark: `pairs` gives the others no znode.
      for (const [entry, mark] of pairs(snapshot, marks)) {
        if (entry === undefined) continue;
        const path = toAbsolute(root, entry.path);
        if (mark === undefined || (isExport && isCopy(path))) yield entry;
        else if (isExport && standby.has(path, entry)) yield { ...entry, isStandby: true };
        else yield { ...entry, recipe: mark.recipe };
      }
    },
  );
  return { ...tree, root, zxid };
}

/**
 * The attributes of the znodes that were deleted before the snapshot could read them, by absolute
 * path. Otherwise a claim that has expired since `--base` would count as a conflicting change.
 */
async function deletedAttributes(
  context: Context,
  { root, zxid, lacksAttributes }: Snapshot,
): Promise<ReadonlyMap<string, Pick<Entry, 'container' | 'ttlMs'>>> {
  if (lacksAttributes !== true) return new Map();
  const [client, call] = [await context.connection.client(), callOptions(context)];
  const now = (await client.multiRead([{ get: root }], call)).zxid;
  const listing = await listChanges(client, root, now, ({ rememberedAfter }) => rememberedAfter <= zxid, call);
  const found = new Map<string, Pick<Entry, 'container' | 'ttlMs'>>();
  for (const { path, zxid: at, deleted } of listing.changes) {
    if (deleted && at > zxid && !found.has(path))
      found.set(path, { container: deleted.container, ttlMs: Number(deleted.ttlMs) || undefined });
  }
  return found;
}
