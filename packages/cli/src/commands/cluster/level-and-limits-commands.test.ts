import type { ClusterLevel, LevelMember } from '@zkl/client-sdk';
import { describe, expect, it } from 'vitest';
import { describeLevel } from './level-and-limits-commands.ts';

const member = (serverId: number, changes: Partial<LevelMember> = {}): LevelMember => ({
  serverId,
  connected: true,
  version: '0.2.0',
  levelMax: 1,
  levelPrepared: 0,
  ...changes,
});

const told = (changes: Partial<ClusterLevel> = {}): string =>
  describeLevel({
    level: 0,
    levelMax: 1,
    plan: 'wait',
    members: [member(1), member(2), member(3)],
    risesInMs: 3_000_000,
    leaderId: 1,
    ...changes,
  }).join('\n');

describe('the level in words', () => {
  it('says when the cluster rises, and until when one can go back', () => {
    expect(told()).toMatch(
      /^feature level 0; .* to 1\nwill be raised in 50 min; until then every server can be downgraded/,
    );
    expect(told({ risesInMs: 1_500 })).toContain('will be raised in 2 s');
    expect(told({ plan: 'now' })).toContain('will be raised immediately; no server can then be downgraded');
    expect(told({ plan: 'hold' })).toContain('on hold: the feature level stays');
    expect(told({ level: 1 })).toBe('feature level 1: the highest that this release supports');
  });

  it('names who keeps it back', () => {
    const members = [member(1), member(2, { levelMax: 0 }), member(3, { connected: false })];
    expect(told({ members, plan: 'now' }).split('\n').slice(1)).toEqual([
      'waiting for server 2: it runs release 0.2.0',
      'waiting for server 3: it is not connected',
    ]);
  });

  it('names a server that supports the next level, but not the one that the cluster moves to', () => {
    const members = [member(1, { levelMax: 3 }), member(2, { version: '0.2.0', levelMax: 2 })];
    expect(told({ level: 1, levelMax: 3, members, risesInMs: undefined })).toContain('server 2: it runs release 0.2.0');
  });

  it('says when there is no way back any more', () => {
    const members = [member(1), member(2, { levelPrepared: 1 }), member(3)];
    expect(told({ members, plan: 'hold' })).toContain('server 2 cannot be downgraded');
  });
});
