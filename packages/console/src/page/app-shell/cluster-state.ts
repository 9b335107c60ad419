/** The state of the cluster, which the header shows on every page. */
import { computed, effect, signal, untracked } from '@preact/signals';
import { Inspector, type Overview } from '@zkl/client-sdk/inspect';
import { messageOf } from '../format.ts';
import { repeat } from './poll-while-visible.ts';
import { mayInCluster, readableRoots } from './connection.ts';
import { route } from './router.ts';

/** Undefined for a caller without the right `observe`. */
export const overview = signal<Overview | undefined>(undefined);

/** Why the last request for the overview failed. */
export const overviewProblem = signal<string | undefined>(undefined);

/** The part of the overview that any caller with a grant may know. */
export const leadership = signal<Pick<Overview, 'clusterId' | 'leaderId'> | undefined>(undefined);

/** An overview involves every server, so only the cluster page requests one every second. */
const intervalMs = computed(() => (['', 'cluster'].includes(route.value.page) ? 1_000 : 5_000));
const source = computed(() => (mayInCluster('observe') ? 'overview' : readableRoots.value.length > 0 && 'members'));

export function followCluster(): void {
  effect(() => {
    const [call, everyMs] = [source.value, intervalMs.value];
    if (call !== 'overview') overview.value = undefined;
    if (call === false) return undefined;
    return untracked(() =>
      repeat(async (client, signal) => {
        const options = { signal, timeoutMs: 3_000 };
        try {
          if (call === 'members') leadership.value = await client.cluster.members(options);
          else leadership.value = overview.value = await new Inspector(client).overview(options);
          overviewProblem.value = undefined;
        } catch (error) {
          if (!signal.aborted) overviewProblem.value = messageOf(error);
        }
      }, everyMs),
    );
  });
}

let clockOffsetMs = 0;
overview.subscribe((next) => (clockOffsetMs = next === undefined ? 0 : next.nowMs - Date.now()));

/** The time on the server's clock, if it is known. The browser's clock may be wrong. */
export const serverNowMs = (): number => Date.now() + clockOffsetMs;
