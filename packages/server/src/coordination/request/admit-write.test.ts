import { runInNewContext } from 'node:vm';
import { encodeCommand, KIND_AS, KIND_SET_LIMITS, LEVEL_OF_CALLERS } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { rejected } from '../../base/failure.js';
import { LevelGate } from '../../replica/levels/level-gate.js';
import { admitWrite, type WriteRules } from './admit-write.js';
import { permitFor } from '../../testing/test-permit.js';

function rulesOf(level: number, writeBytesMax = 1_000): WriteRules {
  const levelGate = new LevelGate({ level: () => level, members: () => [] });
  return { state: { rules: { level } }, levelGate, writeBytesMax };
}

function set(path: string, bytes = 1): Uint8Array {
  const writeId = { clientId: 'c'.repeat(22), requestId: 1, answeredThrough: 0 };
  return encodeCommand({ kind: 'set', path, data: new Uint8Array(bytes), expectedVersion: -1 }, { writeId });
}

const SET_LIMITS = encodeCommand({ kind: 'setLimits', valueBytesMax: 1, sessionsMax: undefined });

describe('admitWrite', () => {
  it('checks a command from another realm, as in a Jest sandbox, like any other', () => {
    const foreign = (runInNewContext('Uint8Array') as typeof Uint8Array).from(set('/a', 200));
    expect(admitWrite(rulesOf(1), foreign, undefined)).toBe(foreign);
    expect(admitWrite(rulesOf(1, 100), foreign, undefined)).toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
  });

  const { permit } = permitFor('/mine');

  it('returns an accepted write without copying it', () => {
    const command = set('/mine');
    expect(admitWrite(rulesOf(LEVEL_OF_CALLERS), command, undefined)).toBe(command);
    expect(admitWrite(rulesOf(LEVEL_OF_CALLERS - 1), command, permit)).toBe(command);
  });

  it("adds the caller's name, which counts towards the size limit", () => {
    const command = set('/mine');
    expect(admitWrite(rulesOf(LEVEL_OF_CALLERS), command, permit)).toHaveProperty('0', KIND_AS);
    const tight = rulesOf(LEVEL_OF_CALLERS, command.length);
    expect(admitWrite(tight, command, undefined)).toBe(command);
    expect(admitWrite(tight, command, permit)).toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
  });

  it('reveals neither the size limit nor the feature level to an unauthorised caller', () => {
    const rules = rulesOf(0);
    expect(admitWrite(rules, set('/other', 2_000), undefined)).toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
    expect(admitWrite(rules, set('/other', 2_000), permit)).toMatchObject({ code: 'NO_AUTH', path: '/other' });
    expect(admitWrite(rules, SET_LIMITS, undefined)).toMatchObject({ code: 'UNIMPLEMENTED' });
    expect(admitWrite(rules, SET_LIMITS, permit)).toMatchObject({ code: 'NO_AUTH' });
    expect(admitWrite(rules, Uint8Array.of(KIND_SET_LIMITS), permit)).toMatchObject({ code: 'MARSHALLING_ERROR' });
  });

  it.each([
    ['MARSHALLING_ERROR', new Uint8Array(0)],
    ['MARSHALLING_ERROR', set('/mine').subarray(0, 5)],
    ['UNIMPLEMENTED', Uint8Array.of(31, 1, 2, 3)],
    ['MESSAGE_TOO_LARGE', new Uint8Array(2_000)],
  ])('rejects an unreadable command with %s', (code, command) => {
    expect(admitWrite(rulesOf(0), command, permit)).toMatchObject({ code, outcome: 'rejected' });
  });

  it('lets a front end reject or rewrite a command, but not skip the grant check', () => {
    const rewritten = set('/mine', 2);
    const failure = rejected('BAD_ARGUMENTS');
    expect(admitWrite(rulesOf(0), set('/mine'), permit, undefined, () => failure)).toBe(failure);
    expect(admitWrite(rulesOf(0), set('/mine'), permit, undefined, () => rewritten)).toBe(rewritten);
    expect(admitWrite(rulesOf(0), set('/other'), permit, undefined, () => rewritten)).toHaveProperty('code', 'NO_AUTH');
  });
});
