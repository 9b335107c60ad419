import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nextStep, type LevelView, type MemberLevel } from './plan-next-step.ts';

const member = (id: number, changes: Partial<MemberLevel> = {}): MemberLevel => ({
  id,
  connected: true,
  release: '0.2.0',
  levelMax: 1,
  prepared: 0,
  ...changes,
});

const view = (changes: Partial<LevelView> = {}): LevelView => ({
  target: 1,
  plan: 'wait',
  own: { levelMax: 1, prepared: 0 },
  others: [member(2), member(3)],
  hasUuid: true,
  leftMs: 0,
  ...changes,
});

describe('the way to the next level', () => {
  it('begins when all members are here and know it, the history has an id, and the plan allows it', () => {
    expect(nextStep(view())).toEqual({ kind: 'begin' });
    expect(nextStep(view({ leftMs: 1 }))).toEqual({ kind: 'none' });
    expect(nextStep(view({ leftMs: 1, plan: 'now' }))).toEqual({ kind: 'begin' });
    expect(nextStep(view({ plan: 'hold' }))).toEqual({ kind: 'none' });
    expect(nextStep(view({ hasUuid: false, plan: 'now' }))).toEqual({ kind: 'none' });
    for (const missing of [{ connected: false }, { levelMax: 0 }]) {
      expect(nextStep(view({ plan: 'now', others: [member(2), member(3, missing)] }))).toEqual({ kind: 'none' });
    }
  });

  it('goes on from a server that is prepared, whatever the plan says: the others first, then the leader', () => {
    const begun = (...others: MemberLevel[]): LevelView => view({ plan: 'hold', leftMs: 1, others });
    expect(nextStep(begun(member(2, { prepared: 1 }), member(3)))).toEqual({ kind: 'prepare', members: [3] });
    expect(nextStep(begun(member(2, { prepared: 1 }), member(3, { connected: false })))).toEqual({
      kind: 'prepareSelf',
    });
    const all = begun(member(2, { prepared: 1 }), member(3, { prepared: 1 }));
    expect(nextStep(all)).toEqual({ kind: 'prepareSelf' });
    expect(nextStep({ ...all, own: { levelMax: 1, prepared: 1 } })).toEqual({ kind: 'raise' });
  });

  it('ends at the level that this release knows, and is short for a server that stands alone', () => {
    expect(nextStep(view({ target: 2, plan: 'now' }))).toEqual({ kind: 'none' });
    expect(nextStep(view({ others: [] }))).toEqual({ kind: 'begin' });
    expect(nextStep(view({ others: [], own: { levelMax: 1, prepared: 1 } }))).toEqual({ kind: 'raise' });
  });

  it('raises only when every member is here and prepared', async () => {
    const level = fc.nat(2);
    const others = fc.array(
      fc.record({ id: fc.nat(), connected: fc.boolean(), release: fc.string(), levelMax: level, prepared: level }),
      { maxLength: 6 },
    );
    const any = fc.record({
      target: fc.constantFrom(1, 2),
      plan: fc.constantFrom('wait' as const, 'now' as const, 'hold' as const),
      own: fc.record({ levelMax: level, prepared: level }),
      others,
      hasUuid: fc.boolean(),
      leftMs: fc.nat(1),
    });
    await fc.assert(
      fc.property(any, (state) => {
        if (nextStep(state).kind !== 'raise') return;
        const { target, own, hasUuid } = state;
        expect(hasUuid && own.prepared >= target).toBe(true);
        for (const { connected, prepared } of state.others) expect(connected && prepared >= target).toBe(true);
      }),
      { numRuns: 5000 },
    );
  });
});
