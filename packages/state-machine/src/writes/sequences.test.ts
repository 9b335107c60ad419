import { encodeCommand, LEVEL_OF_LONG_PATHS, LEVEL_OF_SEQUENCES, PATH_BYTES_MAX, SEQUENCE_MAX } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { ChangeHistory } from '../history/change-history.ts';
import { Feeder } from '../testing/block-feeder.ts';
import { ZnodeStateMachine } from '../znode-state-machine.ts';

const advance = (path: string, next: number) => ({ kind: 'advanceSequence', path, next }) as const;

function feederAt(level: number): Feeder {
  const feeder = new Feeder();
  feeder.raiseLevel(level);
  feeder.create('/q');
  return feeder;
}

async function restored(chunks: Iterable<Uint8Array>): Promise<ZnodeStateMachine> {
  const machine = new ZnodeStateMachine();
  const copies = Array.from(chunks, (chunk) => chunk.slice());
  await machine.restore(ReadableStream.from(copies));
  return machine;
}

describe('advanceSequence', () => {
  it('raises the counter and cversion as creates and deletes would, and never lowers them', async () => {
    const feeder = feederAt(LEVEL_OF_SEQUENCES);
    feeder.create('/q/a');
    expect(feeder.transact({ then: [advance('/q', 8), advance('/q', 3)] })).toMatchObject({ committed: true });
    expect(feeder.machine.get('/q')).toMatchObject({ stat: { cversion: 15, numChildren: 1 } });
    expect(feeder.createSequential('/q/n')).toMatchObject({ path: '/q/n0000000008' });
    expect((await restored(feeder.machine.snapshot())).digest).toBe(feeder.machine.digest);
  });

  it('is noticed by a read in steps only if it raises the counter', () => {
    const feeder = new Feeder({ history: new ChangeHistory() });
    feeder.raiseLevel(LEVEL_OF_SEQUENCES);
    const tail = feeder.machine.followChanges();
    for (const isRaised of [true, false]) {
      feeder.transact({ then: [advance('/', 8)] });
      expect(tail.takeAttributeChange()).toBe(isRaised);
    }
  });

  it('fails for an invalid path', () => {
    const result = feederAt(LEVEL_OF_SEQUENCES).transact({ then: [advance('q', 8)] });
    expect(result).toMatchObject({ committed: false, results: [{ code: 'BAD_ARGUMENTS' }] });
  });

  it('is undone if a later step fails', () => {
    const [feeder, other] = [feederAt(LEVEL_OF_SEQUENCES), feederAt(LEVEL_OF_SEQUENCES)];
    const result = feeder.transact({ then: [advance('/q', 8), advance('/none', 1)] });
    expect(result).toMatchObject({ committed: false, results: [{ kind: 'ok' }, { code: 'NO_NODE' }] });
    other.transact({});
    expect(feeder.machine.digest).toBe(other.machine.digest);
    expect(feeder.createSequential('/q/n')).toMatchObject({ path: '/q/n0000000000' });
  });

  it('is malformed below its feature level, as for release 0.3, and above its limit', () => {
    const malformed = { code: 'MARSHALLING_ERROR' };
    expect(feederAt(LEVEL_OF_SEQUENCES - 1).transact({ else: [advance('/q', 8)] })).toMatchObject(malformed);
    const tooHigh = encodeCommand({
      kind: 'transaction',
      compares: [],
      then: [advance('/q', SEQUENCE_MAX + 1)],
      else: [],
    });
    expect(feederAt(LEVEL_OF_SEQUENCES).applyBytes([tooHigh])).toMatchObject([malformed]);
  });
});

describe('a path of more than 4,096 bytes', () => {
  const path = `/${'x'.repeat(PATH_BYTES_MAX - 1)}`;

  it('is refused below its feature level with the result of release 0.3', () => {
    const feeder = feederAt(LEVEL_OF_LONG_PATHS - 1);
    const refused = { code: 'BAD_ARGUMENTS', path: undefined };
    expect([feeder.create(path), feeder.set(path, ''), feeder.delete(path)]).toMatchObject([refused, refused, refused]);
    expect(feeder.createSequential(path.slice(0, 4_086))).toMatchObject({ kind: 'created' });
    expect(feeder.createSequential(path.slice(0, 4_087))).toMatchObject({ code: 'BAD_ARGUMENTS' });
    expect(feeder.transact({ compares: [{ path, target: 'exists', operator: '=', operand: false }] })).toMatchObject(
      refused,
    );
  });

  it('is stored from that level on, and survives a snapshot', async () => {
    const feeder = feederAt(LEVEL_OF_LONG_PATHS);
    expect(feeder.create(path, 'a')).toMatchObject({ kind: 'created', path });
    expect(feeder.createSequential(path.slice(0, -10))).toMatchObject({ kind: 'created' });
    expect(feeder.createSequential(path.slice(0, -9))).toMatchObject({ code: 'BAD_ARGUMENTS' });
    const invalid = { path: path.replace('/', 'x'), target: 'exists', operator: '=', operand: false } as const;
    expect(feeder.transact({ compares: [invalid] })).toMatchObject({ code: 'BAD_ARGUMENTS', path: invalid.path });
    expect(feeder.create(`${path}x`)).toMatchObject({ code: 'BAD_ARGUMENTS' });
    expect((await restored(feeder.machine.snapshot())).get(path)).toMatchObject({ kind: 'node' });
  });
});
