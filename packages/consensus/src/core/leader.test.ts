import { expect, it } from 'vitest';
import { CoreContext } from './core-context.js';
import { Leader } from './leader.js';
import { ZXID_ZERO } from './zxid.js';

it.each([
  ['within its log', 5],
  ['beyond its log', 14],
])('a leader ignores an ack %s that was sent before it restarted', (_name, counter) => {
  const ticks = { heartbeat: 1, election: 8, sync: 32, settle: 2, resendMin: 1, resendMax: 8 };
  const bytes = { windowBytes: 1_000, recentBytes: 1_000, inflightBytes: 1_000, appendBytes: 1_000 };
  const ctx = new CoreContext(
    { id: 2, voters: [1, 2, 3], ticks, ...bytes, random: () => 0, emptyFolderVotes: 'auto' },
    { acceptedEpoch: 4, currentEpoch: 4, lastZxid: { epoch: 4, counter: 11 }, committed: ZXID_ZERO, damaged: false },
  );
  const leader = new Leader(ctx);
  leader.onMessage(1, { kind: 'followerInfo', attempt: 7, acceptedEpoch: 4, standing: 'voter' });
  leader.onMessage(1, { kind: 'ack', attempt: 7, zxid: { epoch: 4, counter } });
  expect(leader.learners.get(1)?.durable).toEqual(ZXID_ZERO);
});
