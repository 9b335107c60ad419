import { expect, it } from 'vitest';
import type { LivenessSettings } from '../shared/liveness/settings.ts';
import { runMany } from '../shared/run-many.ts';
import { CORE_LEVEL } from './simulation-level.ts';

it('followers that catch up in turns replace a leader that keeps pausing', async () => {
  const { failures } = await runMany(CORE_LEVEL, { from: 79_001_180, seeds: 1, liveness: true });
  expect(failures.map(({ failure }) => failure?.message)).toEqual([]);
});

it('slow disks replace a leader that keeps pausing and has the longest log', async () => {
  const liveness: LivenessSettings = {
    faults: [['pauses']],
    firstVictim: 'leader',
    healthySync: 4,
    slowSync: 1,
    faultLasts: 2,
    faultReturns: 0.1,
    interruption: 'stop',
    interruptionAfter: 1.5,
    readsHang: true,
    movesLeader: true,
  };
  const ticks = { heartbeat: 3, election: 12, electionJitter: 0, sync: 24, settle: 1, resendMin: 3, resendMax: 13 };
  const override = { servers: 3, members: undefined, ticks, liveness };
  const { failures } = await runMany(CORE_LEVEL, { from: 97_300_224, seeds: 8, liveness: true, override });
  expect(failures.map(({ failure }) => failure?.message)).toEqual([]);
});
