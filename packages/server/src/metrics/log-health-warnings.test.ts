import type { SoftQuotaExcess } from '@zkl/state-machine';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Conditions } from './log-health-warnings.ts';
import type { LogFields, Logger } from '../base/logging/logger.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

const WELL = {
  caughtUp: true,
  standing: 'voter',
  writesRefused: undefined,
  snapshotsRefused: undefined,
  lookingBecause: 'starting',
} as const;
const FULL = 'the disk is full';

function watch(
  withoutVotes?: string,
  refused: readonly { readonly id: number; readonly why: string }[] = [],
): {
  readonly conditions: Conditions;
  readonly events: string[];
  readonly messages: string[];
  readonly lines: LogFields[];
  readonly exceeded: SoftQuotaExcess[];
} {
  const events: string[] = [];
  const messages: string[] = [];
  const lines: LogFields[] = [];
  const exceeded: SoftQuotaExcess[] = [];
  const note =
    (level: string) =>
    (fields: LogFields, message = ''): void => {
      events.push(`${level} ${fields.event}`);
      lines.push(fields);
      messages.push(message);
    };
  const logger: Logger = {
    debug: note('debug'),
    info: note('info'),
    warn: note('warn'),
    error: note('error'),
    fatal: note('fatal'),
    child: () => logger,
  };
  const told = { unreachable: () => [2, 3], refusing: () => refused, withoutVotes: () => withoutVotes };
  const conditions = new Conditions({ logger, dataFolder: '/data', softQuotasExceeded: () => exceeded, ...told });
  return { conditions, events, messages, lines, exceeded };
}

it('tells once that the disk is full, and once that it has room, however often it has room for a moment', () => {
  const { conditions, events, messages } = watch();
  conditions.onStatus(WELL);
  for (let i = 0; i < 100; i++) {
    conditions.onStatus({ ...WELL, writesRefused: FULL });
    vi.advanceTimersByTime(100);
    conditions.onStatus(WELL);
    vi.advanceTimersByTime(1_000);
  }
  expect(events).toEqual(['error disk_full']);
  expect(messages[0]).toMatch(/disk of \/data is full.*free some space/);
  vi.advanceTimersByTime(5_000);
  expect(events).toEqual(['error disk_full', 'info disk_has_room']);
  conditions.onStatus({ ...WELL, writesRefused: FULL });
  expect(events).toHaveLength(3);
});

it('tells that there is no room for a snapshot, and that a damaged log was repaired', () => {
  const { conditions, events } = watch();
  conditions.onStatus({ ...WELL, standing: 'damaged' });
  conditions.onStatus(WELL);
  conditions.onStatus({ ...WELL, snapshotsRefused: FULL });
  conditions.onStatus({ ...WELL, snapshotsRefused: FULL });
  expect(events).toEqual(['info log_repaired', 'warn snapshot_without_room']);
});

it('tells who is missing when there is no quorum for long, once each time, and not of an election', () => {
  const { conditions, events, messages } = watch();
  conditions.onStatus({ ...WELL, caughtUp: false });
  vi.advanceTimersByTime(2_000);
  conditions.onStatus(WELL);
  vi.advanceTimersByTime(60_000);
  expect(events).toEqual([]);
  conditions.onStatus({ ...WELL, caughtUp: false });
  vi.advanceTimersByTime(9_000);
  conditions.onStatus({ ...WELL, caughtUp: false, lookingBecause: 'the leader is silent' });
  vi.advanceTimersByTime(60_000);
  expect(events).toEqual(['warn still_not_serving']);
  expect(messages[0]).toMatch(/servers 2, 3/);
});

it('logs a reason once, however many peers are refused for it', () => {
  const why = 'server 1 is empty';
  const { conditions, messages } = watch(
    why,
    [2, 3].map((id) => ({ id, why })),
  );
  conditions.onStatus({ ...WELL, caughtUp: false });
  vi.advanceTimersByTime(10_000);
  expect(messages[0]).toMatch(
    /responds; servers 2, 3 are reachable, but the peer connection fails: server 1 is empty$/,
  );
});

it('tells why there are no votes, unless it has served already', () => {
  const { conditions, messages } = watch('server 1 is empty');
  conditions.onStatus({ ...WELL, caughtUp: false });
  vi.advanceTimersByTime(10_000);
  expect(messages[0]).toMatch(/servers 2, 3; server 1 is empty$/);
  conditions.onStatus(WELL);
  conditions.onStatus({ ...WELL, caughtUp: false });
  vi.advanceTimersByTime(10_000);
  expect(messages[1]).toMatch(/servers 2, 3$/);
});

it('does not say of a server that it was not reached when it answers as another cluster', () => {
  const { conditions, messages } = watch(undefined, [{ id: 3, why: 'it belongs to cluster "b"' }]);
  conditions.onStatus({ ...WELL, caughtUp: false });
  vi.advanceTimersByTime(10_000);
  expect(messages[0]).toMatch(
    /cannot reach server 2; server 3 is reachable, but the peer connection fails: it belongs to/,
  );
});

it('tells of refused connections at once, and then how many there were each minute', () => {
  const { conditions, events } = watch();
  conditions.onRefused('unknown-protocol');
  expect(events).toEqual([]);
  for (let i = 0; i < 500; i++) conditions.onRefused('too-many-connections');
  expect(events).toHaveLength(1);
  vi.advanceTimersByTime(60_000);
  expect(events).toHaveLength(2);
  vi.advanceTimersByTime(600_000);
  expect(events).toHaveLength(2);
  conditions.onRefused('too-many-from-address');
  expect(events).toHaveLength(3);
});

it.each([
  [false, 'or raise the limit'],
  [true, 'Add memory'],
])('gives the advice that fits a refused connection (lack of memory: %s)', (lacksMemory, advice) => {
  const { conditions, messages } = watch();
  conditions.onRefused('too-many-connections', lacksMemory);
  expect(messages[0]).toContain(advice);
});

const excessAt = (path: string): SoftQuotaExcess => ({ path, quota: { countSoft: 2 }, count: 3, bytes: 7 });

it('warns of an exceeded soft quota once, and again only after the usage was within it', () => {
  const { conditions, events, lines, exceeded } = watch();
  conditions.onStatus(WELL);
  exceeded.push(excessAt('/a'));
  vi.advanceTimersByTime(60_000);
  expect(events).toEqual(['warn soft_quota_exceeded']);
  expect(lines[0]).toMatchObject({ path: '/a', count: 3, countSoft: 2, bytes: 7 });
  exceeded[0] = excessAt('/b');
  vi.advanceTimersByTime(10_000);
  exceeded.push(excessAt('/a'));
  vi.advanceTimersByTime(10_000);
  expect(lines.map(({ path }) => path)).toEqual(['/a', '/b', '/a']);
  conditions.stop();
  expect(vi.getTimerCount()).toBe(0);
});

it('warns of soft quotas only when it has caught up, and of 100 at a time', () => {
  const { conditions, events, lines, exceeded } = watch();
  exceeded.push(...Array.from({ length: 150 }, (_, at) => excessAt(`/${at}`)));
  conditions.onStatus({ ...WELL, caughtUp: false });
  vi.advanceTimersByTime(10_000);
  expect(events.splice(0)).toEqual(['warn still_not_serving']);
  conditions.onStatus(WELL);
  vi.advanceTimersByTime(10_000);
  expect(events).toHaveLength(100);
  vi.advanceTimersByTime(60_000);
  expect(lines.slice(1).map(({ path }) => path)).toEqual(exceeded.map(({ path }) => path));
});

it('tells nothing more once the server has stopped', () => {
  const { conditions, events } = watch();
  conditions.onStatus({ ...WELL, caughtUp: false });
  conditions.stop();
  conditions.onStatus({ ...WELL, writesRefused: FULL });
  vi.advanceTimersByTime(60_000);
  expect(events).toEqual([]);
});
