import { claimLayout } from '../claim/znode-layout.ts';
import { doubleBarrierLayout } from '../double-barrier/znode-layout.ts';
import { fencingLayout } from '../fencing/znode-layout.ts';
import { isBareContainer } from '../leader-election/znode-layout.ts';
import { partitionsLayout } from '../partitions/znode-layout.ts';
import { queueLayout } from '../queue/znode-layout.ts';
import { runOnceLayout } from '../run-once/znode-layout.ts';
import { scheduleLayout } from '../schedule/znode-layout.ts';
import { type Layout, NEVER, type ZnodeVersion } from '../internal/znode-layout.ts';

/** The locks of the package `@zkl/redlock`, whose holders may have ended. */
const redlockLayout: Layout = (path, _, mark) => {
  if (/\/redlock\/(?:lock|hash)-[^/]*$/.test(path)) mark(path, NEVER);
};

/** Whether a znode looks like one that a recipe creates only to hold its children. */
export function isRecipeParent(path: string, version: ZnodeVersion): boolean {
  return isBareContainer(version) || (path.endsWith('/redlock') && !version.data?.length);
}

/**
 * What each recipe stores, by the name of its file. If two layouts mark a path, the first applies.
 * `@zkl/node-cron` and `@zkl/nestjs` store only what these recipes do.
 *
 * - `ephemeral`: only ephemeral znodes, in containers without a value of the application.
 * - `plain`: znodes like the application's own, which go back in time and are pruned with those.
 */
export const LAYOUTS = {
  schedule: scheduleLayout,
  'double-barrier': doubleBarrierLayout,
  partitions: partitionsLayout,
  redlock: redlockLayout,
  queue: queueLayout,
  fencing: fencingLayout,
  'run-once': runOnceLayout,
  claim: claimLayout,
  'only-one': claimLayout,
  barrier: 'plain',
  counter: 'plain',
  'live-value': 'plain',
  group: 'ephemeral',
  'leader-election': 'ephemeral',
  lease: 'ephemeral',
  lock: 'ephemeral',
  'multi-lock': 'ephemeral',
  'persistent-ephemeral': 'ephemeral',
  'read-write-lock': 'ephemeral',
  // A stored limit is written by the application, and so is a znode like its others.
  semaphore: 'ephemeral',
  'service-discovery': 'ephemeral',
  'with-lock': 'ephemeral',
} as const satisfies Record<string, Layout | 'ephemeral' | 'plain'>;
