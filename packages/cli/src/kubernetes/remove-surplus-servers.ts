/**
 * Removes the servers of the pods that a StatefulSet gives up. SIGTERM does not say why a pod
 * stops, and a restart must not cost a vote, so the StatefulSet's `replicas` decides.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isZklError, type Client, type Member } from '@zkl/client-sdk';
import { preferLeadersList } from '../local-cluster/members/leader-member-list.ts';
import { CommandError } from '../output/explain-error.ts';
import { AccessDenied, type Ordinals } from './kubernetes-api.ts';
import { parsePodAddress, type PodAddress } from './pod-address.ts';

const PAUSE_MS = 1_000;
/** Short, so that a removal is never based on an old reading of `replicas`. */
const CALL_TIMEOUT_MS = 3_000;
/**
 * An API server that is starting may deny access briefly. A lasting denial must not delay every
 * restart, or the deletion of a namespace, whose Role goes first.
 */
const DENIALS_MAX = 5;

export const AFTER_FAILURE =
  'If the cluster was scaled down and has lost its quorum, scale it back up. Otherwise check `zkl members`, and remove the servers of deleted pods with `zkl members remove`.';

type Cluster = Pick<Client['cluster'], 'members' | 'removeMembers'>;

export interface ScaleDownOptions {
  /** The pod that is about to stop. */
  readonly pod: PodAddress;
  readonly readOrdinals: () => Promise<Ordinals>;
  /** Called only if the pod leaves, so that a restart does not depend on the cluster. */
  readonly connect: (ordinals: Ordinals) => Promise<Cluster>;
  readonly waitMs: number;
  readonly signal?: AbortSignal | undefined;
  /** The time between attempts. Default: 1,000. */
  readonly pauseMs?: number | undefined;
}

export interface ScaleDownResult {
  /** False if the pod restarts or the whole cluster stops, so that its server stays a member. */
  readonly leaves: boolean;
  /** The ids that this call removed. The hook of another pod may have removed them first. */
  readonly removed: readonly number[];
}

/**
 * Resolves when the pod may stop. Kubernetes deletes all surplus pods at once, and they may be a
 * majority. So the hook of each one keeps its server running until all of them are removed.
 *
 * @throws CommandError, or the ZklError of a removal whose outcome is unknown.
 */
export async function removeSurplusPods(options: ScaleDownOptions): Promise<ScaleDownResult> {
  const { waitMs, signal, pauseMs = PAUSE_MS } = options;
  const endMs = performance.now() + waitMs;
  let denials = 0;
  let unknown: Error | undefined;
  for (;;) {
    try {
      return await attempt(options);
    } catch (error) {
      if (isZklError(error) && error.outcome === 'unknown') unknown = error;
      denials = error instanceof AccessDenied ? denials + 1 : 0;
      const isDenied = denials >= DENIALS_MAX;
      if (isDenied || signal?.aborted === true || performance.now() + pauseMs >= endMs) {
        const hint = `${isDenied ? "The pod's service account needs the verb get on its StatefulSet. " : ''}${AFTER_FAILURE}`;
        throw unknown ?? new CommandError('PRE_STOP_FAILED', (error as Error).message, hint);
      }
    }
    await delay(pauseMs);
  }
}

async function attempt({ pod, readOrdinals, connect, signal }: ScaleDownOptions): Promise<ScaleDownResult> {
  const ordinals = await readOrdinals();
  const { start, replicas } = ordinals;
  const isSurplus = (ordinal: number): boolean => ordinal < start || ordinal >= start + replicas;
  if (replicas === 0 || !isSurplus(pod.ordinal)) return { leaves: false, removed: [] };
  const cluster = await connect(ordinals);
  // Ids are assigned in the order of joining, so only the address identifies a member's pod.
  const removed = (await leadersMembers(cluster, signal)).flatMap(({ serverId, address }) => {
    const other = parsePodAddress(address);
    const isSibling = other?.statefulSet === pod.statefulSet && other.suffix === pod.suffix;
    return isSibling && isSurplus(other.ordinal) ? [serverId] : [];
  });
  if (removed.length === 0) return { leaves: true, removed };
  // After scaling up again, the list may contain the new process of a pod that has returned.
  const current = await readOrdinals();
  if (current.start !== start || current.replicas !== replicas) throw new Error('the StatefulSet is being scaled');
  await cluster.removeMembers(removed, { signal, timeoutMs: CALL_TIMEOUT_MS });
  return { leaves: true, removed };
}

/** The list of any other server may be too old to contain a pod that has just joined. */
async function leadersMembers(cluster: Cluster, signal: AbortSignal | undefined): Promise<readonly Member[]> {
  const options = { signal, timeoutMs: CALL_TIMEOUT_MS };
  const list = await preferLeadersList(cluster, await cluster.members(options), options);
  if (list.failuresTolerated === undefined) throw new Error('no leader is serving');
  if (list.changing) throw new Error('another membership change is in progress');
  return list.members;
}
