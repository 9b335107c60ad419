// Compares `previewSchedule` with the times for which a job's function is called.
import { previewSchedule, schedule, Schedules } from '@zkl/client-sdk';
import { sample } from '@zkl/dev-tools/sample';
import { seedRange } from '@zkl/dev-tools/seeds';
import { Random } from '@zkl/testing/virtual-time';
import { expect, vi } from 'vitest';
import { settle, timedTests } from './timed-test.ts';

const HOUR_MS = 3_600_000;
const COUNT = 8;
/** These move their clocks by 30 minutes, one hour or two, and some at midnight. */
const ZONES = ['Europe/Berlin', 'America/New_York', 'Australia/Lord_Howe', 'Antarctica/Troll', 'America/Havana'];

/** The first full hour after the zone's next clock change. */
function changeAfter(startMs: number, timeZone: string): number {
  const format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset', year: 'numeric' });
  const offsetAt = (ms: number) => format.formatToParts(ms).at(-1)!.value;
  let ms = startMs;
  for (const stepMs of [168 * HOUR_MS, HOUR_MS]) while (offsetAt(ms + stepMs) === offsetAt(startMs)) ms += stepMs;
  return ms + HOUR_MS;
}

const it = timedTests();

for (const seed of seedRange(sample(1, 6, 300))) {
  it(`the preview has the times that run across a clock change, with seed ${seed}`, async ({ admin }) => {
    const random = new Random(seed, 1);
    const timeZone = random.pick(ZONES);
    const minute = random.pick(['0', '30', '15,45', '*/30', '10/25', String(random.between(0, 59))]);
    const cron = `${minute} ${random.pick(['*', '*/2', '0-3', '1,2', '0', '1', '2', '3', '0-23', '1/2'])} * * *`;
    const changeMs = changeAfter(Date.UTC(random.between(2030, 2036), random.between(0, 11)), timeZone);
    vi.setSystemTime(changeMs - random.between(HOUR_MS, 2 * HOUR_MS));
    const { times } = previewSchedule({ cron, timeZone, count: COUNT });
    expect(times.at(-1)!.getTime()).toBeGreaterThan(changeMs);

    const ran: Date[] = [];
    await schedule(admin, 'job', { cron, timeZone }, ({ scheduledAt }) => ran.push(scheduledAt)).ready;
    const jobs = new Schedules(admin);
    for (let run = 0; run < COUNT; run++) {
      await settle();
      vi.setSystemTime((await jobs.get('job')).nextAt!.getTime() + random.between(0, 5_000));
      // The runner's timer does not follow the wall clock, but a change of the job wakes it.
      await admin.delete((await admin.create('/schedules/job/wake')).path);
    }
    await settle();
    expect(ran, `${cron} in ${timeZone}`).toEqual(times);
    expect((await jobs.get('job')).runs.map(({ outcome }) => outcome)).toEqual(times.map(() => 'succeeded'));
  });
}
