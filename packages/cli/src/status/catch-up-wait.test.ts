import type { ServerStatus } from '@zkl/client-sdk';
import type { ClusterFacts, MemberFacts } from '@zkl/console/internal/problems';
import { expect, it } from 'vitest';
import { CatchUpWait } from './catch-up-wait.ts';

interface Look {
  readonly committedZxid?: bigint;
  readonly epoch?: number;
  readonly isChanging?: boolean;
  /** How server 3 differs from the others. Null if it does not respond. */
  readonly third?: Partial<ServerStatus> | null;
  readonly counts?: boolean;
}

/** What is awaited after each of these looks, which are a second apart. */
function awaitedAfter(...looks: Look[]): (string | undefined)[] {
  const wait = new CatchUpWait();
  return looks.map(({ committedZxid = 10n, epoch = 1, isChanging = false, third = {}, counts = true }, at) => {
    const peers = [2, 3].map((serverId) => ({ serverId, synced: true, connected: true }));
    const usual = { serving: true, notServing: '', epoch, committedZxid, appliedZxid: committedZxid, peers };
    const members = [1, 2, 3].map((serverId) => ({
      serverId,
      status: serverId < 3 ? { ...usual, serverId } : third === null ? undefined : { ...usual, serverId, ...third },
      health: { counts: serverId < 3 || counts },
    })) as unknown as MemberFacts[];
    return wait.onLook(
      { facts: { members, leaderId: 1 } as unknown as ClusterFacts, isChanging },
      at * 1_000,
      at * 1_000,
    );
  });
}

const AGAIN = 'all servers to serve for 500 ms';

it('does not trust a single look, which may show a server that is about to stop', () => {
  expect(awaitedAfter({}, {})).toEqual([AGAIN, undefined]);
  expect(awaitedAfter({}, { third: null }, {}, {})).toEqual([AGAIN, 'server 3 to respond', AGAIN, undefined]);
  expect(awaitedAfter({}, { epoch: 2 }, { epoch: 2 })).toEqual([AGAIN, AGAIN, undefined]);
});

it.each<[Look, string]>([
  [{ third: { serving: false, notServing: 'no disk' } }, 'server 3 to serve (no disk)'],
  [{ third: { epoch: 0 } }, 'server 3 to serve'],
  [{ counts: false }, 'server 3 to count towards a quorum'],
  [{ third: { appliedZxid: 9n } }, 'server 3 to catch up'],
  [{ isChanging: true }, 'the membership change to end'],
])('keeps waiting (%#)', (look, awaited) => {
  expect(awaitedAfter(look, look)).toEqual([awaited, awaited]);
});

it('ends under load, once a follower has what was committed at the first look', () => {
  const looks = [100n, 200n, 300n].map((committedZxid) => ({
    committedZxid,
    third: { appliedZxid: committedZxid - 101n },
  }));
  expect(awaitedAfter(...looks)).toEqual(['server 3 to catch up', 'server 3 to catch up', undefined]);
});
