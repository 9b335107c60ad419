/** Races for the record of a scheduled job, between its instances and the operator's commands. */
import { schedule, Schedules, type Client, type ScheduledJob } from '@zkl/client-sdk';
import { RARELY, storeJob } from '../../support/stored-job.ts';
import { findEphemeral } from './owner-table.ts';
import { resultOf, type Race, type Setup } from './race.ts';

const [EARLIER, LATER] = [new Date('2024-01-01'), new Date('2024-01-02')];
const FAILURES = [EARLIER, LATER].map((time) => ({ scheduledAt: time.getTime(), attempts: 1, outcome: 'failed' }));

/** One client's access to a job. */
class Job {
  /** How often this client's instance has called the function. */
  callCount = 0;
  instance: ScheduledJob | undefined;
  readonly commands: Schedules;
  readonly #client: Client;

  constructor(client: Client, path: string) {
    this.#client = client;
    this.commands = new Schedules(client, path);
  }

  start(fn: () => unknown = () => (this.callCount += 1)): Promise<void> {
    this.instance = schedule(
      this.#client,
      'job',
      { cron: RARELY, timeZone: 'UTC', attempts: 3, path: this.commands.path },
      fn,
    );
    return this.instance.ready;
  }

  async retry(scheduledAt: Date = LATER): Promise<void> {
    await this.commands.retry('job', { scheduledAt });
  }

  async lastOutcome(): Promise<string | undefined> {
    return (await this.commands.get('job')).runs[0]?.outcome;
  }
}

/** Stores a job that has failed twice, and has no instance. */
async function failedJob({ a, b, path }: Setup): Promise<{ readonly a: Job; readonly b: Job }> {
  await a.create(path);
  await storeJob(a, `${path}/job`, { runs: FAILURES });
  return { a: new Job(a, path), b: new Job(b, path) };
}

export const JOB_RACES: readonly Race[] = [
  {
    name: 'two instances of a job start while a run is requested',
    isSlow: true,
    outcomes: ['ok | ok | 1,succeeded'],
    async start(setup) {
      const { a, b } = await failedJob(setup);
      await a.commands.runNow('job');
      return {
        a: () => a.start(),
        b: () => b.start(),
        end: async () => [a.callCount + b.callCount, await a.lastOutcome()],
      };
    },
  },
  {
    name: 'Schedules.retry while an instance plans the job',
    isSlow: true,
    outcomes: ['ok | ok | 1,succeeded'],
    async start(setup) {
      const { a, b } = await failedJob(setup);
      return { a: () => a.start(), b: () => b.retry(), end: async () => [a.callCount, await b.lastOutcome()] };
    },
  },
  ...['active', 'paused'].map((state): Race => ({
    name: `Schedules.pause while an instance starts a run, job ${state}`,
    isSlow: true,
    ...(state === 'paused' && { preemptions: 2 }),
    outcomes: ['ok | waiting | 0', 'ok | running | 1', 'ok | succeeded | 1'],
    async start(setup) {
      const { a, b } = await failedJob(setup);
      if (state === 'paused') await b.commands.pause('job');
      await b.retry();
      return {
        a: () => a.start(),
        b: () => b.commands.pause('job').then(() => b.lastOutcome()),
        end: () => a.callCount,
      };
    },
  })),
  {
    name: 'the result of a run whose lock is deleted',
    isSlow: true,
    outcomes: ['ok | succeeded | succeeded', 'ok | waiting | waiting'],
    async start(setup) {
      const { a, b } = await failedJob(setup);
      const [started, finish] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      await b.retry();
      await a.start(() => {
        started.resolve();
        return finish.promise;
      });
      await started.promise;
      const entry = await findEphemeral(setup.b, `${setup.path}/job/runners`);
      return {
        a: () => finish.resolve(),
        b: () => resultOf(() => setup.b.delete(entry!)).then(() => b.lastOutcome()),
        // The instance would otherwise try again during a later race.
        end: () => b.lastOutcome().finally(() => a.instance?.close()),
      };
    },
  },
  {
    name: 'Schedules.retry of two different times',
    outcomes: ['ok | BAD_ARGUMENTS', 'BAD_ARGUMENTS | ok'],
    async start(setup) {
      const { a, b } = await failedJob(setup);
      return { a: () => a.retry(EARLIER), b: () => b.retry(LATER) };
    },
  },
  {
    name: 'Schedules.retry and runNow',
    outcomes: ['ok | waiting', 'BAD_ARGUMENTS | failed'],
    async start(setup) {
      const { a, b } = await failedJob(setup);
      return { a: () => a.retry(), b: () => b.commands.runNow('job').then(() => b.lastOutcome()) };
    },
  },
  {
    name: 'Schedules.cancel while an instance starts that run',
    isSlow: true,
    outcomes: ['failed | ok | 0,failed', 'succeeded | ok | 1,succeeded', 'BAD_ARGUMENTS | ok | 1,succeeded'],
    async start(setup) {
      const { a, b } = await failedJob(setup);
      await a.retry();
      return {
        a: () => a.commands.cancel('job').then(({ outcome }) => outcome),
        b: () => b.start(),
        end: async () => [b.callCount, await a.lastOutcome()],
      };
    },
  },
  {
    name: 'Schedules.resume twice',
    outcomes: ['ok | ok | false'],
    async start(setup) {
      const { a, b } = await failedJob(setup);
      await a.commands.pause('job');
      return {
        a: () => a.commands.resume('job'),
        b: () => b.commands.resume('job'),
        end: async () => (await a.commands.get('job')).isPaused,
      };
    },
  },
  {
    name: 'Schedules.remove while an instance starts',
    outcomes: ['ok | ok | 0', 'NOT_EMPTY | ok | 2'],
    async start(setup) {
      const { a, b } = await failedJob(setup);
      return {
        a: () => a.commands.remove('job'),
        b: () => b.start(),
        end: async () => (await a.commands.get('job')).runs.length,
      };
    },
  },
  {
    name: 'Schedules.remove while another job is stored below it',
    outcomes: ['ok | NO_NODE', 'NOT_EMPTY | ok'],
    async start(setup) {
      const { a } = await failedJob(setup);
      return { a: () => a.commands.remove('job'), b: () => storeJob(setup.b, `${setup.path}/job/inner`) };
    },
  },
];
