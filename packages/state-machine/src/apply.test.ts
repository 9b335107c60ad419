import { describe, expect, it } from 'vitest';
import { encodeCommand } from '@zkl/wire';
import { StateMachineFault } from './assert.ts';
import { blockOf, Feeder } from './testing/block-feeder.ts';
import { ZnodeStateMachine } from './znode-state-machine.ts';

const create = encodeCommand({ kind: 'create', path: '/a', data: null, mode: 'persistent' });

describe('apply', () => {
  it('apply returns one result for each write, in order, even if the payload is truncated', () => {
    const machine = new ZnodeStateMachine();
    const whole = blockOf([create, create, create]);
    const cut = { ...whole, payload: whole.payload.subarray(0, create.length + 4 + 9) };
    const codes = machine.apply(cut).map((result) => (result.kind === 'error' ? result.code : result.kind));
    expect(codes).toEqual(['created', 'MARSHALLING_ERROR', 'MARSHALLING_ERROR']);
    expect(machine.appliedZxid).toEqual({ epoch: 1, counter: 3 });
  });

  it('apply treats an empty payload, or a length beyond the payload, as malformed writes', () => {
    const machine = new ZnodeStateMachine();
    const empty = blockOf([], { count: 2 });
    expect(machine.apply(empty)).toMatchObject([
      { code: 'MARSHALLING_ERROR' },
      { code: 'MARSHALLING_ERROR', zxid: { counter: 2 } },
    ]);
    const huge = blockOf([], { firstCounter: 3, count: 1, payload: new Uint8Array([0xff, 0xff, 0xff, 0xff, 1]) });
    expect(machine.apply(huge)).toMatchObject([{ code: 'MARSHALLING_ERROR' }]);
  });

  it('apply treats an empty write, or a path that is not UTF-8, as malformed', () => {
    const machine = new ZnodeStateMachine();
    const badPath = new Uint8Array([3, 1, 3, 0x2f, 0xc3, 0x28]);
    expect(machine.apply(blockOf([new Uint8Array(0), badPath]))).toMatchObject([
      { code: 'MARSHALLING_ERROR', path: undefined },
      { code: 'MARSHALLING_ERROR', path: undefined },
    ]);
  });

  it('apply reads a payload that is a view into a larger buffer', () => {
    const block = blockOf([create]);
    const buffer = new Uint8Array(block.payload.length + 20).fill(0xaa);
    buffer.set(block.payload, 11);
    const payload = buffer.subarray(11, 11 + block.payload.length);
    expect(new ZnodeStateMachine().apply({ ...block, payload })).toMatchObject([{ kind: 'created', path: '/a' }]);
  });

  it('apply throws StateMachineFault for a block that does not follow the last applied one', () => {
    const machine = new ZnodeStateMachine();
    expect(() => machine.apply(blockOf([create], { firstCounter: 2 }))).toThrow(StateMachineFault);
    machine.apply(blockOf([create], { epoch: 2 }));
    expect(() => machine.apply(blockOf([create], { epoch: 2 }))).toThrow(StateMachineFault);
    expect(() => machine.apply(blockOf([create], { epoch: 1, firstCounter: 2 }))).toThrow(StateMachineFault);
    expect(() => machine.apply(blockOf([create], { epoch: 3, firstCounter: 2 }))).toThrow(StateMachineFault);
    expect(() => machine.apply(blockOf([], { epoch: 3, count: 0 }))).toThrow(StateMachineFault);
    expect(machine.apply(blockOf([create], { epoch: 3 })).length).toBe(1);
  });
});

describe('the state digest', () => {
  it('the state digest has 16 hexadecimal digits, and differs for every kind of change', () => {
    const feeder = new Feeder();
    const seen = new Set<string>();
    const note = (): void => {
      expect(feeder.machine.digest).toMatch(/^[0-9a-f]{16}$/);
      seen.add(feeder.machine.digest);
      // The log's time is part of the state's hash. Freeze it, so that only each write's effect
      // counts.
      feeder.timeMs = 0;
    };
    note();
    feeder.create('/a', '');
    note();
    feeder.set('/a', null);
    note();
    feeder.create('/b', '', { clientId: 'c', requestId: 1, answeredThrough: 0 });
    note();
    feeder.delete('/b', -1, { clientId: 'c', requestId: 2, answeredThrough: 1 });
    note();
    feeder.guessRegister('x');
    note();
    expect(seen.size).toBe(6);
  });

  it('the state digest does not depend on how the writes were divided into blocks', () => {
    const writes = Array.from({ length: 20 }, (_, i) =>
      encodeCommand({ kind: 'create', path: `/n${i}`, data: null, mode: 'persistent' }),
    );
    const one = new ZnodeStateMachine();
    one.apply(blockOf(writes));
    const other = new ZnodeStateMachine();
    writes.forEach((write, i) => other.apply(blockOf([write], { firstCounter: i + 1 })));
    expect(other.digest).toBe(one.digest);
  });

  it('the state digest differs if the same name is under a different parent', () => {
    const digestOf = (paths: string[]): string => {
      const feeder = new Feeder();
      feeder.applyAll(
        paths.map((path) => ({ command: { kind: 'create', path, data: null, mode: 'persistent' } as const })),
      );
      return feeder.machine.digest;
    };
    expect(digestOf(['/a', '/b', '/a/c'])).not.toBe(digestOf(['/a', '/b', '/b/c']));
  });
});
