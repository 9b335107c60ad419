import { until } from './until.ts';

/** What the harness needs to know about a server, whether it is embedded or a separate process. */
export interface MemberState {
  readonly id: number;
  /** Whether the server serves clients and counts towards a quorum. */
  readonly servesAndVotes: boolean;
  readonly featureLevel: number;
  readonly enforcesPolicy: boolean;
  /** The other servers in this server's member list. */
  readonly peers: readonly { readonly id: number; readonly connected: boolean }[];
}

/**
 * Waits until these servers are up: all serve, all vote, all are connected to each other, and the
 * feature level has risen. Before that, killing the leader may leave no quorum, and the write that
 * raises the level may land between two writes of a test.
 *
 * The level rises only while every member runs, so it is not awaited for a part of a cluster.
 *
 * @param featureLevel - The lowest level that counts as risen. Default: 2 when every server
 *   enforces a policy, and 1 otherwise. A new cluster passes both in one step.
 */
export async function untilUp(
  read: () => readonly MemberState[] | Promise<readonly MemberState[]>,
  featureLevel?: number,
): Promise<void> {
  let states: readonly MemberState[] = [];
  try {
    await until('the servers to be up', async () => isUp((states = await read()), featureLevel));
  } catch (cause) {
    throw new Error(`The servers did not come up: ${JSON.stringify(states)}`, { cause });
  }
}

function isUp(states: readonly MemberState[], featureLevel: number | undefined): boolean {
  const ids = new Set(states.map(({ id }) => id));
  const wanted = featureLevel ?? (states.every(({ enforcesPolicy }) => enforcesPolicy) ? 2 : 1);
  return states.every(
    (state) =>
      state.servesAndVotes &&
      state.peers.every(({ id, connected }) => connected || !ids.has(id)) &&
      (state.featureLevel >= wanted || state.peers.some(({ id }) => !ids.has(id))),
  );
}
