import { runInNewContext } from 'node:vm';
import { encodeCommand, KIND_AS, KIND_SET_LIMITS, LEVEL_OF_CALLERS, MAY_USE_RESERVE } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { rejected } from '../../base/errors/request-failure.ts';
import { admitWrite } from './admit-write.ts';
import { CLIENT, rulesOf } from '../../testing/test-write-rules.ts';
import { permitFor } from '../../testing/test-permit.ts';

function set(path: string, bytes = 1): Uint8Array {
  const writeId = { clientId: 'c'.repeat(22), requestId: 1, answeredThrough: 0 };
  return encodeCommand({ kind: 'set', path, data: new Uint8Array(bytes), expectedVersion: -1 }, { writeId });
}

const SET_LIMITS = encodeCommand({ kind: 'setLimits', valueBytesMax: 1, sessionsMax: undefined });

describe('admitWrite', () => {
  it('checks a command from another realm, as in a Jest sandbox, like any other', () => {
    const foreign = (runInNewContext('Uint8Array') as typeof Uint8Array).from(set('/a', 200));
    expect(admitWrite(rulesOf(1), foreign, CLIENT)).toBe(foreign);
    expect(admitWrite(rulesOf(1, 100), foreign, CLIENT)).toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
  });

  const caller = { ...CLIENT, permit: permitFor('/mine').permit };

  it('returns an accepted write without copying it', () => {
    const command = set('/mine');
    expect(admitWrite(rulesOf(LEVEL_OF_CALLERS), command, CLIENT)).toBe(command);
    expect(admitWrite(rulesOf(LEVEL_OF_CALLERS - 1), command, caller)).toBe(command);
  });

  it("adds the caller's name, which counts towards the size limit", () => {
    const command = set('/mine');
    expect(admitWrite(rulesOf(LEVEL_OF_CALLERS), command, caller)).toHaveProperty('0', KIND_AS);
    const tight = rulesOf(LEVEL_OF_CALLERS, command.length);
    expect(admitWrite(tight, command, CLIENT)).toBe(command);
    expect(admitWrite(tight, command, caller)).toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
  });

  it('reveals neither the size limit nor the feature level to an unauthorised caller', () => {
    const rules = rulesOf(0);
    expect(admitWrite(rules, set('/other', 2_000), CLIENT)).toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
    expect(admitWrite(rules, set('/other', 2_000), caller)).toMatchObject({ code: 'NO_AUTH', path: '/other' });
    expect(admitWrite(rules, SET_LIMITS, CLIENT)).toMatchObject({ code: 'UNIMPLEMENTED' });
    expect(admitWrite(rules, SET_LIMITS, caller)).toMatchObject({ code: 'NO_AUTH' });
    expect(admitWrite(rules, Uint8Array.of(KIND_SET_LIMITS), caller)).toMatchObject({ code: 'MARSHALLING_ERROR' });
  });

  it.each([
    ['MARSHALLING_ERROR', new Uint8Array(0)],
    ['MARSHALLING_ERROR', set('/mine').subarray(0, 5)],
    ['UNIMPLEMENTED', Uint8Array.of(0, 1, 2, 3)],
    ['MESSAGE_TOO_LARGE', new Uint8Array(2_000)],
  ])('rejects an unreadable command with %s', (code, command) => {
    expect(admitWrite(rulesOf(0), command, caller)).toMatchObject({ code, outcome: 'rejected' });
  });

  it('clamps a session timeout, so that a client cannot mark it for the reserve', () => {
    const open = (timeoutMs: number): Uint8Array =>
      encodeCommand({ kind: 'sessionOpen', timeoutMs, secretHash: new Uint8Array(32) });
    const admitted = [0, 1, MAY_USE_RESERVE + 2_000, 2 ** 32 - 1].map((ms) => admitWrite(rulesOf(5), open(ms), CLIENT));
    expect(admitted).toEqual([10_000, 1_000, 60_000, 60_000].map(open));
  });

  it('lets a front end reject a command, but not skip the grant check', () => {
    const failure = rejected('BAD_ARGUMENTS');
    expect(admitWrite(rulesOf(0), set('/mine'), caller, undefined, () => failure)).toBe(failure);
    expect(admitWrite(rulesOf(0), set('/other'), caller, undefined, () => undefined)).toHaveProperty('code', 'NO_AUTH');
  });
});
