import type { ClusterLimits, RuleCommand } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { StateMachineFault } from '../assert.ts';
import { OtherLimitsError } from '../snapshot/snapshot-format.ts';
import { Feeder } from '../testing/block-feeder.ts';
import { stream } from '../testing/dump.ts';
import { ZnodeStateMachine, type ZnodeStateMachineOptions } from '../znode-state-machine.ts';

const ID = new Uint8Array(16).fill(7);
const OTHER_ID = new Uint8Array(16).fill(9);
const LIMITS: ClusterLimits = { valueBytesMax: 100, sessionsMax: 2 };
const RAISE: RuleCommand = { kind: 'raiseLevel', level: 1, limits: LIMITS, history: { id: ID } };

async function copyOf(machine: ZnodeStateMachine, options: ZnodeStateMachineOptions = {}): Promise<ZnodeStateMachine> {
  const copy = new ZnodeStateMachine(options);
  await copy.restore(stream(Array.from(machine.snapshot(), (chunk) => chunk.slice())));
  return copy;
}

/** Returns the format version in the header of the machine's snapshot. */
function formatOf(machine: ZnodeStateMachine): number {
  const [first] = Array.from(machine.snapshot(), (chunk) => chunk.slice());
  return new DataView(first!.buffer, first!.byteOffset).getUint32(12, true);
}

describe('the cluster settings at feature level 0', () => {
  it('cluster settings at feature level 0 change neither the digest nor the format of snapshots', async () => {
    const feeder = new Feeder();
    const plain = new Feeder();
    feeder.apply({ kind: 'nameHistory', id: ID, parent: OTHER_ID });
    feeder.apply({ kind: 'planLevel', plan: 'hold' });
    expect(feeder.apply({ kind: 'setLimits', sessionsMax: 1 })).toMatchObject({ code: 'UNIMPLEMENTED' });
    // Release 0.1 treats these commands as malformed writes, so apply three of those for
    // comparison.
    plain.applyBytes([new Uint8Array([0]), new Uint8Array([0])]);
    plain.applyBytes([new Uint8Array([0])]);
    feeder.timeMs = plain.timeMs = 2000;
    for (const each of [feeder, plain]) each.create('/a', 'x');
    expect(feeder.machine.digest).toBe(plain.machine.digest);
    expect(feeder.machine.rules).toMatchObject({ level: 0, historyId: ID, parentId: OTHER_ID, plan: 'hold' });
    expect(formatOf(feeder.machine)).toBe(3);
    const copy = await copyOf(feeder.machine);
    expect(copy.rules).toMatchObject({ level: 0, historyId: undefined, plan: 'wait' });
    copy.recall({ historyId: ID, plan: 'hold' });
    expect(copy.rules).toMatchObject({ historyId: ID, parentId: undefined, plan: 'hold' });
  });

  it('cluster settings at feature level 0 survive restoring a snapshot that does not contain them', async () => {
    const feeder = new Feeder();
    feeder.apply({ kind: 'nameHistory', id: ID });
    await feeder.machine.restore(stream(new ZnodeStateMachine().snapshot()));
    expect(feeder.machine.rules.historyId).toEqual(ID);
  });

  it('cluster settings at feature level 0 keep the first cluster UUID in the log, unless a later one names it as its parent', () => {
    const feeder = new Feeder();
    const third = new Uint8Array(16).fill(3);
    for (const id of [ID, OTHER_ID]) feeder.apply({ kind: 'nameHistory', id });
    feeder.apply({ kind: 'nameHistory', id: third, parent: OTHER_ID });
    expect(feeder.machine.rules).toMatchObject({ historyId: ID, parentId: undefined });
    for (let i = 0; i < 2; i++) feeder.apply({ kind: 'nameHistory', id: third, parent: ID });
    expect(feeder.machine.rules).toMatchObject({ historyId: third, parentId: ID });
  });

  it('cluster settings at feature level 0 reject a snapshot taken with different limits, and name both values', async () => {
    const { machine } = new Feeder({ limits: { valueBytesMax: 2048 } });
    const error = await copyOf(machine).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(OtherLimitsError);
    expect(error).toMatchObject({
      message: 'the snapshot was taken with different limits than this server has: valueBytesMax 2048, here 1048576',
      made: { valueBytesMax: 2048 },
      own: { valueBytesMax: 1_048_576 },
    });
    const copy = new ZnodeStateMachine();
    copy.recall({ limits: { valueBytesMax: 2048, sessionsMax: 100_000 } });
    await copy.restore(stream(machine.snapshot()));
    expect(copy.digest).toBe(machine.digest);
  });
});

describe('the cluster settings from feature level 1 on', () => {
  it("replicated cluster settings apply from the write that raises the level, and override the server's options", () => {
    const one = new Feeder({ limits: { valueBytesMax: 5 } });
    const other = new Feeder({ limits: { sessionsMax: 1 } });
    for (const feeder of [one, other]) {
      expect(feeder.apply(RAISE)).toMatchObject({ kind: 'rulesSet' });
      expect(feeder.create('/a', 'x'.repeat(100)).kind).toBe('created');
      expect(feeder.set('/a', 'x'.repeat(101))).toMatchObject({ code: 'VALUE_TOO_LARGE' });
      expect(feeder.writeRegister('x'.repeat(101))).toMatchObject({ code: 'VALUE_TOO_LARGE' });
      feeder.open();
      feeder.open();
      expect(feeder.apply({ kind: 'sessionOpen', timeoutMs: 1, secretHash: new Uint8Array(32) })).toMatchObject({
        code: 'TOO_MANY_SESSIONS',
      });
    }
    expect(one.machine.rules).toEqual({ level: 1, limits: LIMITS, historyId: ID, parentId: undefined, plan: 'wait' });
    expect(one.machine.digest).toBe(other.machine.digest);
  });

  it('replicated cluster settings change with setLimits for all later writes, even in the same block', () => {
    const feeder = new Feeder();
    feeder.apply(RAISE);
    const large = 'x'.repeat(5000);
    expect(feeder.create('/a', large)).toMatchObject({ code: 'VALUE_TOO_LARGE' });
    const [set, created] = feeder.applyAll([
      { command: { kind: 'setLimits', valueBytesMax: 5000 } },
      { command: { kind: 'create', path: '/a', data: new Uint8Array(5000), mode: 'persistent' } },
    ]);
    expect([set?.kind, created?.kind]).toEqual(['rulesSet', 'created']);
    expect(feeder.machine.rules.limits).toEqual({ valueBytesMax: 5000, sessionsMax: 2 });
    for (const command of [
      { kind: 'setLimits', valueBytesMax: 0 },
      { kind: 'setLimits', valueBytesMax: 16_777_217 },
      { kind: 'setLimits', sessionsMax: 1_000_001 },
    ] as const) {
      expect(feeder.apply(command)).toMatchObject({ code: 'BAD_ARGUMENTS' });
    }
    expect(feeder.machine.rules.limits).toEqual({ valueBytesMax: 5000, sessionsMax: 2 });
  });

  it('replicated cluster settings each affect the digest', () => {
    const digests = [
      RAISE,
      { ...RAISE, history: { id: OTHER_ID } },
      { ...RAISE, history: { id: ID, parent: OTHER_ID } },
      { ...RAISE, limits: { ...LIMITS, sessionsMax: 3 } },
      { ...RAISE, limits: { ...LIMITS, valueBytesMax: 101 } },
    ].map((command) => {
      const feeder = new Feeder();
      feeder.apply(command);
      return feeder.machine.digest;
    });
    const held = new Feeder();
    held.applyAll([{ command: RAISE }, { command: { kind: 'planLevel', plan: 'hold' } }]);
    expect(new Set([...digests, held.machine.digest]).size).toBe(6);
  });

  it('replicated cluster settings do not depend on the settings that recall() supplied', () => {
    const feeder = new Feeder();
    const other = new Feeder();
    other.machine.recall({ historyId: OTHER_ID, plan: 'hold' });
    for (const { machine } of [feeder, other]) expect(machine.rules.level).toBe(0);
    feeder.apply(RAISE);
    other.apply(RAISE);
    other.machine.recall({ historyId: OTHER_ID, plan: 'hold', limits: { valueBytesMax: 1, sessionsMax: 1 } });
    expect(other.machine.digest).toBe(feeder.machine.digest);
    expect(other.machine.rules).toEqual(feeder.machine.rules);
  });

  it('replicated cluster settings ignore a raiseLevel to the same or a lower level', () => {
    const feeder = new Feeder();
    feeder.apply(RAISE);
    feeder.apply({ ...RAISE, limits: { valueBytesMax: 9, sessionsMax: 9 }, history: { id: OTHER_ID } });
    feeder.apply({ ...RAISE, level: 0 });
    expect(feeder.machine.rules).toMatchObject({ level: 1, limits: LIMITS, historyId: ID });
  });

  it('replicated cluster settings throw StateMachineFault if the log raises the level beyond what this release supports', () => {
    const feeder = new Feeder();
    expect(() => feeder.apply({ ...RAISE, level: 9 })).toThrow(StateMachineFault);
  });

  it('replicated cluster settings are restored from a snapshot, whatever the options, even with values above a lowered limit', async () => {
    const feeder = new Feeder({ limits: { sessionsMax: 7 } });
    feeder.apply({ ...RAISE, history: { id: ID, parent: OTHER_ID } });
    feeder.create('/a', 'x'.repeat(100));
    feeder.apply({ kind: 'setLimits', valueBytesMax: 10 });
    feeder.apply({ kind: 'planLevel', plan: 'hold' });
    expect(formatOf(feeder.machine)).toBe(4);
    const copy = await copyOf(feeder.machine, { limits: { valueBytesMax: 3 } });
    expect(copy.digest).toBe(feeder.machine.digest);
    expect(copy.rules).toEqual({
      level: 1,
      limits: { valueBytesMax: 10, sessionsMax: 2 },
      historyId: ID,
      parentId: OTHER_ID,
      plan: 'hold',
    });
    const next = new Feeder({}, copy);
    Object.assign(next, { counter: feeder.counter, timeMs: feeder.timeMs });
    for (const each of [feeder, next])
      expect(each.set('/a', 'x'.repeat(11))).toMatchObject({ code: 'VALUE_TOO_LARGE' });
    expect(copy.digest).toBe(feeder.machine.digest);
    await expect(copyOf(feeder.machine, { limits: { clientsMax: 7 } })).rejects.toThrow(OtherLimitsError);
  });
});
