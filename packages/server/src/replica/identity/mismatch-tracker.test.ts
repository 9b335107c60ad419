import { describe, expect, it } from 'vitest';
import { EMPTY_HANDSHAKE_HOOKS } from '../../peer/connection/empty-handshake-hooks.ts';
import { MismatchTracker } from './mismatch-tracker.ts';
import type { ServerInfo } from './find-mismatch.ts';

const difference = { code: 'OTHER_HISTORY', message: '' } as const;

function serving(id: number, members: readonly number[] = [1, 2, 3]): ServerInfo {
  return { ...EMPTY_HANDSHAKE_HOOKS.localInfo(1, false), id, members, serving: true };
}

describe('a server is the one that is wrong', () => {
  it('when one that serves says so for half a minute, and does not agree meanwhile', () => {
    let nowMs = 0;
    const words = new MismatchTracker(3, () => nowMs);
    const endsAt = (fromMs: number): number => {
      for (nowMs = fromMs; nowMs < fromMs + 60_000; nowMs += 1_000) {
        if (words.onDifference(difference, serving(1))) return nowMs - fromMs;
        if (nowMs === 20_000) words.clear(1);
      }
      return Infinity;
    };
    expect(endsAt(0)).toBe(51_000);
    // It was not heard in between, and may be another machine.
    expect(endsAt(100_000)).toBe(30_000);
  });

  it('but not earlier when all say so: their names may all lead to another cluster for a while', () => {
    let nowMs = 0;
    const words = new MismatchTracker(3, () => nowMs);
    for (nowMs = 0; nowMs < 30_000; nowMs += 1_000) {
      for (const id of [1, 2]) expect(words.onDifference(difference, serving(id))).toBe(false);
    }
    // The names are right again.
    for (const id of [1, 2]) words.clear(id);
    expect(words.onDifference(difference, serving(1))).toBe(false);
  });

  it('but not by the word of one that does not serve, or does not know it', () => {
    let nowMs = 0;
    const words = new MismatchTracker(3, () => nowMs);
    for (nowMs = 0; nowMs < 100_000; nowMs += 1_000) {
      expect(words.onDifference(difference, { ...serving(1), serving: false })).toBe(false);
      expect(words.onDifference(difference, serving(2, [2]))).toBe(false);
    }
  });

  it('or by one that does not know it, while it has no data', () => {
    let nowMs = 0;
    const words = new MismatchTracker(3, () => nowMs);
    for (; nowMs < 30_000; nowMs += 1_000) expect(words.onDifference(difference, serving(2, [2]), true)).toBe(false);
    expect(words.onDifference(difference, serving(2, [2]), true)).toBe(true);
  });

  it('but not when it says something else each time', () => {
    let nowMs = 0;
    const words = new MismatchTracker(3, () => nowMs);
    for (nowMs = 0; nowMs < 100_000; nowMs += 2_000) {
      expect(words.onDifference(difference, serving(1))).toBe(false);
      expect(words.onDifference({ ...difference, code: 'MEMBERS_DIFFER' }, serving(1))).toBe(false);
    }
  });
});
