import { ZXID_ZERO } from '@zkl/consensus';
import { describe, expect, it } from 'vitest';
import { EMPTY_HANDSHAKE_HOOKS } from '../../peer/connection/empty-handshake-hooks.ts';
import { findMismatch, type ServerInfo } from './find-mismatch.ts';

const LIMITS = { valueBytesMax: 1_000, sessionsMax: 10 };
const X = 'aa'.repeat(16);
const Y = 'bb'.repeat(16);
const mark = (epoch: number, leader: number, timeMs: number) => ({ epoch, leader, timeMs });

/** A server that has read its log, with data up to 2:7, and without an id. */
function party(id: number, told: Partial<ServerInfo> = {}): ServerInfo {
  return {
    ...EMPTY_HANDSHAKE_HOOKS.localInfo(1, false),
    id,
    release: '0.2.0',
    levelMax: 1,
    members: [1, 2, 3],
    logRecovered: true,
    empty: false,
    currentEpoch: 2,
    committed: { epoch: 2, counter: 7 },
    limits: LIMITS,
    ...told,
  };
}

const EMPTY: Partial<ServerInfo> = { empty: true, committed: ZXID_ZERO, currentEpoch: 0 };

describe('two servers belong together', () => {
  it.each<[string, Partial<ServerInfo>, Partial<ServerInfo>]>([
    ['when both are of one history', { history: X }, { history: X }],
    ['when neither has an id', {}, {}],
    ['when one is empty', { history: X }, EMPTY],
    ['when one wrote the id down before it was proposed', { history: X }, { candidate: X }],
    ['when an epoch began the same for both', { history: X, epochs: [mark(2, 1, 9)] }, { epochs: [mark(2, 1, 9)] }],
    ['when one knows of nothing committed', { history: X }, { committed: ZXID_ZERO, currentEpoch: 1 }],
    ['when logs begin in different epochs', { epochs: [mark(2, 1, 9)] }, { epochs: [mark(1, 3, 4)] }],
    ['when one log has no time yet', { epochs: [mark(2, 1, 0)] }, { epochs: [mark(2, 1, 9)] }],
    ['when one has not read its log', { history: X }, { logRecovered: false, history: Y }],
    ['at level 1, whatever their options say', { level: 1 }, { limits: { ...LIMITS, valueBytesMax: 2 } }],
  ])('%s', (_, one, other) => {
    expect(findMismatch(party(1, one), party(2, other))).toBeUndefined();
    expect(findMismatch(party(2, other), party(1, one))).toBeUndefined();
  });
});

describe('two servers have nothing to do with each other', () => {
  it.each<[string, string, Partial<ServerInfo>, Partial<ServerInfo>, RegExp]>([
    ['OTHER_HISTORY', 'of two histories', { history: X }, { history: Y }, /server 1 holds cluster UUID aaaaaaaa/],
    ['OTHER_HISTORY', 'without proof', { history: X }, { candidate: Y }, /without a cluster UUID up to 0x200000007/],
    [
      'OTHER_HISTORY',
      'when one without a past would win the election',
      { history: X },
      { committed: ZXID_ZERO, currentEpoch: 3 },
      /run "zkl-server restore" .* Otherwise start the server that has the wrong data with an empty data directory/,
    ],
    [
      'TWO_HISTORIES',
      'when an epoch began with two leaders',
      { history: X, epochs: [mark(2, 1, 9)] },
      { history: X, epochs: [mark(2, 3, 9)] },
      /epoch 2 was started twice/,
    ],
    [
      'TWO_HISTORIES',
      'when one leader began an epoch twice',
      { epochs: [mark(2, 1, 9)] },
      { epochs: [mark(2, 1, 8)] },
      /Keep both data directories/,
    ],
    ['MEMBERS_DIFFER', 'with other members', {}, { members: [1, 2, 3, 4, 5] }, /1, 2, 3.*1, 2, 3, 4, 5|4, 5.*1, 2, 3/],
    ['LIMITS_DIFFER', 'under other limits', {}, { limits: { ...LIMITS, sessionsMax: 9 } }, /sessionsMax is (9|10) on/],
    ['LEVEL_UNKNOWN', 'at a level that one does not know', {}, { level: 2, levelMax: 2 }, /levels up to 1/],
  ])('%s: %s', (code, _, one, other, words) => {
    for (const [own, theirs] of [
      [party(1, one), party(2, other)],
      [party(2, other), party(1, one)],
    ] as const) {
      const difference = findMismatch(own, theirs);
      expect(difference?.code).toBe(code);
      expect(difference?.message).toMatch(words);
    }
  });
});

it.each<[string, Partial<ServerInfo>, Partial<ServerInfo>, RegExp]>([
  ['an unfinished restore', { isRestoring: true }, {}, /lose the writes .* stop server 2, .* abandon .* server 1/],
  ['an abandoned restore', { isRestoring: true }, { serving: true }, /keep all writes, stop server 1,/],
  ['a member that waits for restored data', EMPTY, { serving: true }, /keep all writes, stop server 1,/],
  ['a restore that serves', { serving: true }, { serving: true }, /stop server 2, .* Keep that directory/],
  ['a finished restore without a leader', { membersZxid: { epoch: 65_538, counter: 1 } }, {}, /To join .* server 2/],
  ['a restore of data without a UUID', { parent: undefined }, { history: undefined }, /1 has the restored data/],
  ['a copy', { parent: undefined }, { serving: true }, /1 holds a copy .* neither needs a change of its data$/],
])('the advice for %s says which server to change', (_, one, other, advice) => {
  const restored = party(1, { history: Y, parent: X, committed: { epoch: 65_538, counter: 1 }, ...one });
  const old = party(2, { history: X, ...other });
  expect(findMismatch(restored, old)?.message).toMatch(advice);
  expect(findMismatch(old, restored)?.message).toMatch(advice);
});
