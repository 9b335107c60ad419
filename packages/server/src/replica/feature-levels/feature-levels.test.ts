import { setImmediate as nextTurn } from 'node:timers/promises';
import { LogStoreError } from '@zkl/log-store';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { decodeCommand } from '@zkl/wire';
import { afterEach, expect, it, vi } from 'vitest';
import { silentLogger } from '../../base/logging/logger.ts';
import { newClusterUuid } from '../generate-ids.ts';
import { FeatureLevels } from './feature-levels.ts';
import type { FeatureLevelsDependencies, PeerLevelInfo } from './level-dependencies.ts';

const HOUR_MS = 3_600_000;

afterEach(() => void vi.useRealTimers());

it.each([
  { bootstrapLevel: 7, level: 0, atOnce: [7] },
  { bootstrapLevel: 5, level: 0, atOnce: [5] },
  { bootstrapLevel: 5, level: 5, atOnce: [] },
  { bootstrapLevel: 4, level: 3, atOnce: [] },
  { bootstrapLevel: 0, level: 1, atOnce: [] },
  { bootstrapLevel: 0, level: 0, atOnce: [] },
  { bootstrapLevel: undefined, level: 0, atOnce: [] },
  // The data directory is prepared, so the way back is closed.
  { bootstrapLevel: 3, level: 3, format: 6, atOnce: [5] },
])('needs one rollback window beyond level $bootstrapLevel, from $level', async (row) => {
  const { bootstrapLevel, level, format = 1, atOnce } = row;
  const historyId = bootstrapLevel === undefined ? new Uint8Array(16) : newClusterUuid(bootstrapLevel);
  vi.useFakeTimers();
  const { rules, firstLimits } = new ZnodeStateMachine();
  const state = { rules: { ...rules, level, historyId }, firstLimits, recall: () => undefined };
  const store = { format, raiseFormat: async (next: number) => void (store.format = next) };
  const raised: number[] = [];
  const levels = new FeatureLevels({
    membership: { selfId: 1, peers: [] },
    levelMax: 7,
    delayMs: HOUR_MS,
    options: firstLimits,
    limitsToRaise: () => undefined,
    state,
    store,
    isConnected: () => true,
    hasRecovering: () => false,
    sendPrepare: () => undefined,
    sendPrepared: () => undefined,
    readBarrier: (done) => done(undefined),
    propose: (operation, done) => {
      state.rules = { ...state.rules, level: (decodeCommand(operation)!.command as { level: number }).level };
      raised.push(state.rules.level);
      levels.onApplied();
      done();
    },
    onFatal: () => undefined,
    logger: silentLogger,
  });
  levels.onApplied();
  expect(levels.staysBelow(3)).toBe(false);
  levels.begin();
  await vi.advanceTimersByTimeAsync(10_000);
  expect(levels.staysBelow(3)).toBe(state.rules.level < 3);
  expect(raised).toEqual(atOnce);
  vi.advanceTimersByTime(HOUR_MS);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(raised.at(-1)).toBe(7);
  levels.end();
});

it.each([
  ['DISK_FAILED', 1],
  ['DISK_FULL', 0],
] as const)('after %s while preparing a level, stops the server %i times', async (code, stops) => {
  const [onFatal, warn] = [vi.fn(), vi.fn()];
  const levels = new FeatureLevels({
    levelMax: 3,
    state: new ZnodeStateMachine(),
    store: { format: 1, raiseFormat: () => Promise.reject(new LogStoreError(code, 'no')) },
    logger: { ...silentLogger, warn },
    onFatal,
  } as Partial<FeatureLevelsDependencies> as FeatureLevelsDependencies);
  levels.onAsked(2, 3);
  await vi.waitFor(() => expect(onFatal.mock.calls.length + warn.mock.calls.length).toBe(1));
  expect(onFatal).toHaveBeenCalledTimes(stops);
});

it.each([
  ['nothing', [[2, 3]]],
  ['a hold', []],
  ['the end of the term', []],
  ['a refusal', []],
])('after %s during its read barrier, the leader asks to prepare: %j', async (event, asked) => {
  const { rules, firstLimits } = new ZnodeStateMachine();
  const state = { rules: { ...rules, historyId: newClusterUuid(3) }, firstLimits };
  const [readBarrier, sendPrepare] = [vi.fn<FeatureLevelsDependencies['readBarrier']>(), vi.fn()];
  const levels = new FeatureLevels({
    ...{ state, readBarrier, sendPrepare, store: {}, membership: { selfId: 1, peers: [2] } },
    levelMax: 3,
    ...{ isConnected: () => true },
  } as unknown as FeatureLevelsDependencies);
  levels.onPeerInfo(2, { levelMax: 3, levelPrepared: 0 } as PeerLevelInfo, false);
  levels.begin();
  await nextTurn();
  if (event === 'a hold') state.rules.plan = 'hold';
  if (event === 'the end of the term') levels.end();
  readBarrier.mock.calls[0]![0](event === 'a refusal' ? 'noQuorum' : undefined);
  levels.end();
  expect(sendPrepare.mock.calls).toEqual(asked);
});
