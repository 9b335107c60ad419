import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { ProcessCluster } from '@zkl/cli/cluster';
import type { Client, JobDefinition } from '@zkl/client-sdk';
import type { InstanceCommand } from '../bin/job-instance.ts';
import { CpuMeter } from '../cpu-time.ts';
import type { JobService } from './job-service.ts';

const FOLDER = '/schedules/tenants';
const INSTANCES = 3;
/** Longer than the default session timeout. */
const OUTAGE_MS = 11_000;
const POLL_MS = 400;
/** Instances that together use no more CPU time than this between two polls are idle. */
const IDLE_CPU_MS = 20;
const HOUR_MS = 3_600_000;

/** What a step has cost. */
export interface Step {
  readonly name: string;
  readonly wallMs: number;
  readonly serversCpuMs: number;
  readonly instancesCpuMs: number;
  readonly blockedMs: number;
  readonly rssBytes: number;
  /** The largest heap at the end of the step, without garbage. */
  readonly heapBytes: number;
  readonly expiredSessions: number;
  readonly result: string;
}

interface TrialParts {
  readonly cluster: ProcessCluster;
  readonly client: Client;
  readonly service: JobService;
  /** The program `zkl`. */
  readonly cli: string;
  readonly count: number;
  readonly rowsOf: (count: number, dueMs: number) => JobDefinition[];
  readonly stepMsMax: number;
}

/** Takes a list of jobs through the events of a service's life. */
export class JobTrial {
  readonly #parts: TrialParts;
  readonly #servers: CpuMeter;
  readonly #instances: CpuMeter;
  readonly #sessions = new Set<bigint>();
  #started = 0;
  #dueMs = Date.now() + 12 * HOUR_MS;
  #deadlineMs = Infinity;

  constructor(parts: TrialParts) {
    this.#parts = parts;
    this.#servers = new CpuMeter(() => parts.cluster.members);
    this.#instances = new CpuMeter(() => parts.service.instances);
  }

  /** @throws if a step exceeds its time, as it does if a run is missed. */
  async *steps(): AsyncGenerator<Step> {
    const registration = await this.#measure('registration', () => this.#start(INSTANCES));
    yield registration;
    // An edit must be stored before its time, and costs about as much as the registration.
    const leadMs = 1.5 * registration.wallMs + 1_000;
    yield await this.#measure('edit of all', () => this.#edit(leadMs));
    await sleep(Math.max(0, this.#dueMs - Date.now() - POLL_MS));
    yield await this.#measure('all due', () => this.#untilRun());
    yield await this.#measure('deploy', () => this.#deploy());
    yield await this.#measure("leader's death", () => this.#killLeader());
    yield await this.#measure('second edit', () => this.#edit(leadMs + OUTAGE_MS / 2));
    yield await this.#measure('outage, all due', () => this.#outage());
    yield await this.#measure('`zkl schedules`', () => this.#list());
  }

  async #measure(name: string, step: () => Promise<string | void>): Promise<Step> {
    const [serversMs, instancesMs] = [await this.#servers.read(), await this.#instances.read()];
    const expired = this.#sessions.size - this.#started;
    const startMs = performance.now();
    this.#deadlineMs = startMs + this.#parts.stepMsMax;
    const result = (await step()) ?? '';
    const times = {
      wallMs: performance.now() - startMs,
      serversCpuMs: (await this.#servers.read()) - serversMs,
      instancesCpuMs: (await this.#instances.read()) - instancesMs,
    };
    await this.#parts.service.send({ kind: 'collect' });
    return {
      name,
      ...times,
      ...this.#parts.service.takePeaks(),
      expiredSessions: this.#sessions.size - this.#started - expired,
      result,
    };
  }

  async #start(count: number): Promise<void> {
    const { service } = this.#parts;
    const added = Array.from({ length: count }, () => service.start());
    this.#started += count;
    await service.send(this.#setCommand(), added);
    await this.#untilIdle();
  }

  async #edit(leadMs: number): Promise<void> {
    this.#dueMs = Math.ceil((Date.now() + leadMs) / 1_000) * 1_000;
    await this.#parts.service.send(this.#setCommand());
    await this.#untilIdle();
    if (Date.now() > this.#dueMs) console.warn('The edit ended after the time of the jobs, so it includes their runs');
  }

  #setCommand(): InstanceCommand {
    return { kind: 'set', rows: this.#parts.rowsOf(this.#parts.count, this.#dueMs) };
  }

  async #deploy(): Promise<void> {
    const { service } = this.#parts;
    for (let left = INSTANCES; left > 0; left -= 1) {
      await this.#start(1);
      await service.send({ kind: 'close' }, service.instances.slice(0, 1));
      await this.#instances.read();
      service.instances.shift()!.kill('SIGKILL');
    }
    await this.#untilIdle();
  }

  async #killLeader(): Promise<void> {
    const { cluster } = this.#parts;
    const { id } = await cluster.leader();
    await cluster.kill(id);
    if (cluster.members.length > 1) await cluster.leader({ except: id });
    await cluster.restart(id, { timeoutMs: this.#parts.stepMsMax });
    await this.#untilIdle();
  }

  async #outage(): Promise<string> {
    const { cluster, stepMsMax } = this.#parts;
    for (const { id } of cluster.members) await cluster.kill(id);
    await sleep(Math.max(OUTAGE_MS, this.#dueMs - Date.now()));
    await cluster.spawn();
    await cluster.serving(undefined, { timeoutMs: stepMsMax });
    return await this.#untilRun(Date.now());
  }

  async #list(): Promise<string> {
    const { cli, cluster, service, stepMsMax } = this.#parts;
    const env = { ...process.env, ZKL_ENDPOINTS: cluster.endpoints.join() };
    const options = { env, maxBuffer: Infinity, timeout: stepMsMax };
    const { stdout } = await promisify(execFile)(process.execPath, [cli, 'schedules'], options);
    await service.send({ kind: 'measure' });
    return `${stdout.match(/^.*job-\d+.*succeeded/gm)?.length ?? 0} succeeded`;
  }

  /** @param fromMs - When the jobs could first start. */
  async #untilRun(fromMs = this.#dueMs): Promise<string> {
    const { service, count } = this.#parts;
    const due = (): JobService['starts'] => service.starts.filter(({ scheduledAt }) => scheduledAt === this.#dueMs);
    for (let started = 0; started < count; started = new Set(due().map(({ name }) => name)).size)
      await this.#poll(`${started} of ${count} jobs have started`);
    await this.#untilIdle();
    const starts = due();
    const lastMs = this.#dueMs + Math.max(...starts.map(({ delayMs }) => delayMs)) - fromMs;
    const shares = service.instances.map((each) => starts.filter(({ instance }) => instance === each).length);
    return `${shares.join(' + ')} starts within ${(lastMs / 1_000).toFixed(1)} s`;
  }

  /** Waits until all instances are in all queues, nothing is written, and they use no CPU time. */
  async #untilIdle(): Promise<void> {
    const { client, service, count } = this.#parts;
    const znodes = count * (3 + 2 * service.instances.length);
    for (let before = { zxid: -1n, cpuMs: 0 }; ; await this.#poll('the instances are still busy')) {
      const now = { zxid: (await client.get('/')).zxid, cpuMs: await this.#instances.read() };
      const isQuiet = now.zxid === before.zxid && now.cpuMs - before.cpuMs <= IDLE_CPU_MS;
      if (isQuiet && (await client.exists(FOLDER)) && (await client.count(FOLDER)).count === znodes) break;
      before = now;
    }
    for await (const { stat } of client.children(`${FOLDER}/job-0/instances`, { withStat: true }))
      this.#sessions.add(stat!.ephemeralOwner);
  }

  async #poll(state: string): Promise<void> {
    const { service, stepMsMax } = this.#parts;
    if (performance.now() > this.#deadlineMs) throw new Error(`After ${stepMsMax / 1_000} s of a step, ${state}`);
    await sleep(POLL_MS);
    await service.send({ kind: 'measure' });
  }
}
