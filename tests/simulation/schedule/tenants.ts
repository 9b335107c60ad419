/** Tenants' jobs go through episodes whose kinds and timing are drawn by seed. */
import assert from 'node:assert/strict';
import * as currentSdk from '@zkl/client-sdk';
import type { Scenario, Simulation } from '@zkl/testing/simulation';
import { Random } from '@zkl/testing/virtual-time';
import { expectFault } from '../support.ts';
import { FOLDER, POLL_MS_MAX, TenantService, type TenantSdk } from './tenant-service.ts';

export const EPISODES = [
  'deploy',
  'outage',
  'edit',
  'switchOff',
  'offAndOn',
  'clockBehind',
  'shortList',
  'invalidEdit',
] as const;
type Episode = (typeof EPISODES)[number];

const RARELY = '0 3 29 2 *';
const OFTEN = '*/5 * * * * *';
const HOUR_MS = 3_600_000;

export function keepsTenantsJobs(episodes?: readonly Episode[], sdks: readonly TenantSdk[] = [currentSdk]): Scenario {
  return async (sim) => {
    const random = new Random(sim.seed, 10);
    const service = new TenantService(sim, random, sdks);
    for (let left = random.between(sdks.length, 4); left > 0; left -= 1) service.start();
    const trial = new Trial(sim, random, service);
    // Random faults come last, because they would excuse what the other episodes forbid.
    for (const episode of [...(episodes ?? [random.pick(EPISODES)]), 'faults'] as const) {
      sim.log(`the episode ${episode} starts`);
      await trial[episode](episode);
      service.table.clear();
    }
    for (const call of service.calls) {
      const later = service.callsOf(call.name).filter(({ token }) => token > call.token);
      assert.ok(
        later.every(({ startMs }) => startMs >= call.aliveMs),
        'two runs overlap',
      );
    }
  };
}

/** Each episode gets the name of a new tenant. */
class Trial {
  readonly #sim: Simulation;
  readonly #random: Random;
  readonly #service: TenantService;
  readonly #jobs: currentSdk.Schedules;

  constructor(sim: Simulation, random: Random, service: TenantService) {
    [this.#sim, this.#random, this.#service] = [sim, random, service];
    this.#jobs = new currentSdk.Schedules(sim.cluster.client({ logger: false }), FOLDER);
  }

  async deploy(name: string): Promise<void> {
    const { instances } = this.#service;
    await this.#define(name, RARELY);
    for (const [step, old] of this.#random.shuffled([...instances]).entries()) {
      const startsEarly = this.#random.chance(0.5);
      if (step === 0 && startsEarly) await this.#startLongRun(name);
      this.#service.start();
      await this.#define(name, this.#sim.seed % 2 === 0 ? `0 ${step} 29 2 *` : RARELY);
      if (step === 0 && !startsEarly) await this.#startLongRun(name);
      instances.delete(old);
      await this.#untilJob(name, 'an instance has not left', (job) => !job.instances.includes(old));
    }
    const { interruptions } = await this.#finishLongRun(name);
    assert.ok(interruptions <= 1, 'a deploy has restarted a run twice');
    assert.equal(this.#service.callsOf(name).length, interruptions + 1, 'an interruption is not on record');
  }

  async outage(name: string): Promise<void> {
    const server = this.#sim.cluster.servers[0]!;
    await this.#define(name, RARELY);
    await this.#startLongRun(name);
    await server.kill();
    await this.#sleep(0, 5_000);
    this.#service.busy.delete(name);
    if (this.#random.chance(0.5)) this.#service.start();
    await this.#sleep(1_000, 20_000);
    await server.start();
    await this.#finishLongRun(name);
    assert.equal(this.#service.callsOf(name).length, 1, 'a finished run was repeated');
    await this.#define(name, RARELY);
  }

  async edit(name: string): Promise<void> {
    await this.#define(name, RARELY);
    await this.#startLongRun(name);
    for (let hour = this.#random.between(4, 8); hour >= 4; hour -= 1) {
      if (this.#random.chance(0.3)) this.#service.table.delete(name);
      else this.#service.table.set(name, `0 ${hour} 29 2 *`);
      await this.#sleep(0, 5_000);
    }
    this.#service.table.set(name, OFTEN);
    await this.#sleep(POLL_MS_MAX, 5_000);
    this.#service.busy.delete(name);
    await this.#until('an edit has not applied', () => this.#service.callsOf(name).length > 1);
    assert.ok(this.#service.callsOf(name)[0]!.isComplete, 'an edit has interrupted a run');
  }

  async switchOff(name: string): Promise<void> {
    const { instances, table } = this.#service;
    await this.#define(name, OFTEN);
    await this.#sleep(0, 6_000);
    if (this.#random.chance(0.3)) {
      instances.clear();
      await this.#untilJob(name, 'an instance has not left', (job) => job.instances.length === 0);
    }
    table.delete(name);
    if (instances.size === 0) this.#service.start();
    await this.#untilListed();
    const { length } = this.#service.callsOf(name);
    await this.#sleep(0, 8_000);
    await this.#define(name, RARELY);
    await this.#sleep(500, 1_000);
    assert.equal(this.#service.callsOf(name).length, length, 'switching on has run an old time');
  }

  /** The record outlasts the switch, because of a long run. */
  async offAndOn(name: string): Promise<void> {
    await this.#define(name, OFTEN);
    await this.#startLongRun(name);
    this.#service.table.delete(name);
    const offMs = Date.now() + POLL_MS_MAX + 1_000;
    await this.#sleep(8_000, 15_000);
    if (this.#random.chance(0.3)) this.#service.start();
    const [oldest = '', ...others] = this.#service.instances;
    if (others.length > 1 && this.#random.chance(0.3)) this.#service.kill(oldest);
    const onMs = Date.now();
    await this.#define(name, RARELY);
    this.#service.busy.delete(name);
    await this.#sleep(2_000, 3_000);
    const times = this.#service.callsOf(name).map(({ scheduledAt }) => scheduledAt);
    assert.ok(
      times.every((ms) => ms < offMs || ms > onMs),
      'switching on has run an old time',
    );
  }

  /** A time passes during a long run, while some instances lack the job and one always has it. */
  async shortList(name: string): Promise<void> {
    const { instances, misled, busy } = this.#service;
    while (instances.size < 3) this.#service.start();
    await this.#define(name, RARELY);
    await this.#startLongRun(name);
    const due = new Date(Date.now() + this.#random.between(8_000, 12_000));
    const dueMs = due.setUTCMilliseconds(0);
    const cron = `${due.getUTCSeconds()} ${due.getUTCMinutes()} ${due.getUTCHours()} * * *`;
    await this.#define(name, cron);
    // An expression is stored between runs.
    await this.#finishLongRun(name);
    await this.#startLongRun(name);
    const [keeper = '', ...others] = this.#random.shuffled([...instances]);
    const skewed = this.#random.pick([keeper, ...others]);
    const skewMs = this.#random.pick([-1, 0, 1]) * this.#random.between(1_000, 2 * HOUR_MS);
    for (const other of others.slice(this.#random.between(0, 1))) misled.add(other);
    await this.#sim.sleep(Math.max(0, dueMs - Date.now()) + this.#random.between(500, 4_000));
    this.#service.stepClockOf(skewed, skewMs);
    misled.clear();
    await this.#sleep(0, 2 * POLL_MS_MAX);
    await this.#disturb(name, keeper, this.#random.pick(others));
    busy.delete(name);
    await this.#until('a short list has cancelled a run', () =>
      this.#service.callsOf(name).some(({ scheduledAt }) => scheduledAt === dueMs),
    );
    this.#service.stepClockOf(skewed, -skewMs);
  }

  async invalidEdit(name: string): Promise<void> {
    const { instances, table } = this.#service;
    await this.#define(name, RARELY);
    if (this.#random.chance(0.5)) await this.#startLongRun(name);
    await this.#define(name, OFTEN);
    table.set(name, 'often');
    await this.#sleep(0, 2 * POLL_MS_MAX);
    const added = this.#service.start();
    await this.#untilJob(name, 'a deploy has stopped a job', (job) => job.instances.includes(added));
    for (const old of instances) if (old !== added) instances.delete(old);
    this.#service.busy.delete(name);
    await this.#untilJob(name, 'an instance has not left', (job) => job.instances.length === 1);
    const deployedMs = Date.now();
    await this.#untilJob(name, 'a deploy has undone an edit', (job) => Number(job.lastSuccessAt) > deployedMs);
  }

  async clockBehind(name: string): Promise<void> {
    const [createdMs, daily] = [Date.now(), `${name}-daily`];
    await this.#define(daily, '30 23 * * *');
    await this.#define(name, OFTEN);
    await this.#untilJob(name, 'the job has not run', (job) => job.lastSuccessAt !== undefined);
    await this.#jobs.pause(name);
    const pausedMs = Date.now();
    await this.#sleep(0, 12_000);
    const [resumedMs, resumesEarly] = [Date.now(), this.#random.chance(0.5)];
    const { lastSuccessAt } = await this.#jobs.get(name);
    if (resumesEarly) await this.#jobs.resume(name);
    const byMs = this.#random.pick([1.1, 24, 9_000].map((hours) => Math.round(hours * HOUR_MS)));
    this.#service.stepClock(-byMs);
    if (!resumesEarly) await this.#jobs.resume(name);
    // The edit makes an instance read the idle job under the wrong clock.
    this.#service.table.set(daily, '31 23 * * *');
    await this.#sleep(1_000, 15_000);
    assert.ok((await this.#jobs.get(name)).lastSuccessAt! >= lastSuccessAt!, 'lastSuccessAt has moved back');
    this.#service.stepClock(byMs);
    const correctedMs = Date.now();
    await this.#untilJob(name, 'the job has stopped', (job) => job.lastSuccessAt!.getTime() > correctedMs);
    const calls = [name, daily].flatMap((each) => this.#service.callsOf(each));
    const times = calls.filter(({ isComplete }) => isComplete).map(({ scheduledAt }) => scheduledAt);
    assert.ok(
      times.every((ms) => ms > createdMs),
      'a time before the job has run',
    );
    assert.ok(
      times.every((ms) => ms <= pausedMs || ms >= resumedMs),
      'a paused time has run',
    );
    assert.equal(new Set(times).size, times.length, 'a time has run twice');
  }

  async faults(name: string): Promise<void> {
    const { table, busy } = this.#service;
    const faults = this.#sim.faults(12_000);
    for (let left = 6; left > 0; left -= 1) {
      if (this.#random.chance(0.4)) table.delete(name);
      else table.set(name, this.#random.pick([OFTEN, RARELY, '*/2 * * * * *']));
      if (!busy.delete(name)) busy.add(name);
      await this.#sleep(0, 4_000);
    }
    await faults;
    busy.clear();
    await this.#untilListed();
  }

  /** Changes the job's registrations in one way. `keeper` is registered afterwards. */
  async #disturb(name: string, keeper: string, other: string): Promise<void> {
    const kind = this.#random.pick(['nothing', 'edit', 'deploy', 'kill', 'reconnect'] as const);
    this.#sim.log(`the registrations change by: ${kind}`);
    if (kind === 'edit') await this.#define(name, RARELY);
    if (kind === 'deploy') {
      this.#service.start();
      this.#service.instances.delete(other);
    }
    if (kind === 'kill') this.#service.kill(other);
    if (kind === 'reconnect') {
      await this.#sim.cluster.servers[0]!.kill();
      await this.#sleep(0, 15_000);
      await this.#sim.cluster.servers[0]!.start();
    }
    await this.#sleep(0, 2 * POLL_MS_MAX);
    await this.#untilJob(name, 'an instance lacks a job', (job) => job.instances.includes(keeper));
  }

  /** Resolves when all instances have the definition. */
  async #define(name: string, cron: string): Promise<void> {
    this.#service.table.set(name, cron);
    await this.#untilJob(name, 'an instance lacks a job', ({ expressions }) => {
      const names = expressions.find((each) => each.cron === cron)?.instances;
      return [...this.#service.instances].every((instance) => names?.includes(instance));
    });
  }

  async #startLongRun(name: string): Promise<void> {
    const running = (): boolean => this.#service.callsOf(name).some(({ isComplete }) => !isComplete);
    this.#service.busy.add(name);
    await this.#jobs.runNow(name);
    await this.#until('the run has not started', running);
  }

  async #finishLongRun(name: string): Promise<currentSdk.JobRun> {
    this.#service.busy.delete(name);
    await this.#untilJob(name, 'a finished run has not succeeded', ({ runs }) => runs[0]?.outcome === 'succeeded');
    return (await this.#jobs.get(name)).runs[0]!;
  }

  #untilListed(): Promise<void> {
    const { table } = this.#service;
    return this.#until('the records differ from the list', async () => {
      const jobs = await this.#jobs.list();
      return jobs.length === table.size && jobs.every(({ name, cron }) => table.get(name) === cron);
    });
  }

  #untilJob(name: string, failure: string, isMet: (job: currentSdk.JobStatus) => boolean): Promise<void> {
    return this.#until(failure, async () => isMet(await this.#jobs.get(name)));
  }

  async #until(failure: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
    const endMs = this.#sim.nowMs + 90_000;
    while (!(await Promise.resolve(isMet()).catch(expectFault))) {
      assert.ok(this.#sim.nowMs < endMs, failure);
      await this.#sim.sleep(700);
    }
  }

  #sleep(leastMs: number, mostMs: number): Promise<void> {
    return this.#sim.sleep(this.#random.between(leastMs, mostMs));
  }
}
