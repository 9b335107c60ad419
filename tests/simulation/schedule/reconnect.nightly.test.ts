/** A job of every minute leaves an instance's list and returns while that has no session. */
import { scheduleEach, type JobDefinition } from '@zkl/client-sdk';
import { simulate, type Simulation } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';

const LIST = [{ name: 'acme', cron: '0 * * * * *' }];

/** Its times are seconds since the start of a minute. */
class Service {
  readonly starts: number[] = [];
  readonly #sim: Simulation;
  readonly #zeroMs = Math.ceil(Date.now() / 60_000) * 60_000;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  start(): (list: JobDefinition[]) => void {
    const work = (): number => this.starts.push(Math.floor((Date.now() - this.#zeroMs) / 1_000));
    const jobs = scheduleEach(this.#sim.cluster.client({ logger: false }), 'tenants', {}, work);
    jobs.set(LIST);
    return (list) => void jobs.set(list);
  }

  until(second: number): Promise<void> {
    return this.#sim.sleep(this.#zeroMs + second * 1_000 - Date.now());
  }

  /** Starts an instance, which lacks the job for a part of an outage that ends at `upAt`. */
  async dropInOutage(offAt: number, onAt: number, upAt: number): Promise<(list: JobDefinition[]) => void> {
    const server = this.#sim.cluster.servers[0]!;
    await this.until(1);
    const set = this.start();
    await this.until(5);
    await server.kill();
    await this.until(offAt);
    set([]);
    await this.until(onAt);
    set(LIST);
    await this.until(upAt);
    await server.start();
    return set;
  }
}

async function expectStarts(seconds: number[], steps: (service: Service) => Promise<unknown>): Promise<void> {
  await simulate(
    async (sim) => {
      const service = new Service(sim);
      await steps(service);
      await service.until(90);
      expect(service.starts).toEqual(seconds);
      // A simulation without a process and a drawn fault is rejected.
      sim.process('other', (p) => void scheduleEach(p.client(), 'others', {}, () => undefined).set([]));
      await sim.faults(10_000, ['outage']);
    },
    { seeds: 1, minimise: false, ioTimeoutMs: 240_000 },
  );
}

test('an edit just after the outage runs no off time', () =>
  expectStarts([], async (service) => {
    const set = await service.dropInOutage(50, 65, 70);
    await service.until(72.5);
    set([{ name: 'acme', cron: '0 3 29 2 *' }]);
  }));

test('an instance that starts just after the outage runs no off time', () =>
  expectStarts([], async (service) => {
    await service.dropInOutage(50, 65, 70);
    await service.until(72.5);
    service.start();
  }));

test('a time just after the outage starts punctually', () =>
  expectStarts([60], (service) => service.dropInOutage(20, 22, 58)));

test('a job that returns before the first session opens runs its first time', () =>
  expectStarts([60], async (service) => {
    await service.until(59);
    const set = service.start();
    set([]);
    set(LIST);
  }));
