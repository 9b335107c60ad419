import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { createClient, type Client } from '@zkl/client-sdk';
import type { Problem } from '@zkl/console/internal/problems';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { expect } from 'vitest';
import { zkl, type Run } from '../cli/run-zkl.ts';
import { faultSpecFileOf, type FaultSpec } from '../robustness/injection/fault-spec.ts';
import type { OwnNetwork } from '../start/own-network.ts';
import { temporaryDirectory, type Cleanup } from '../support/cleanup.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { endOf, NODE_ARGS, ServerProcess } from '../support/server-process.ts';
import { PATIENCE_MS } from '../support/until.ts';

/** The result of `zkl status --check --json`. */
export interface Check {
  readonly code: number | null;
  readonly problems: readonly Problem[];
  readonly notChecked: readonly { readonly names: readonly string[]; readonly reason: string }[];
}

/** How full and how busy the machine that runs the tests is must not matter. */
export const OF_HOST: readonly string[] = ['ZklDiskFillsUp', 'ZklOverloaded'];
export const IGNORE_HOST = ['--ignore', OF_HOST.join()] as const;

function toCheck({ code, stdout, stderr }: Omit<Run, 'json'>): Check {
  const line = stdout.split('\n').find((each) => each.includes('"problems":'));
  if (line === undefined) throw new Error(`zkl status printed no problems: ${stdout}${stderr}`);
  return { ...(JSON.parse(line) as Omit<Check, 'code'>), code };
}

/** Server processes whose disks and clocks can fail, and the `zkl` program of their operator. */
export class DrillSite {
  readonly cleanup: Cleanup;
  /** Further arguments of every `zkl` command. */
  flags: readonly string[] = [];
  /** Further endpoints. */
  endpoints: readonly string[] = [];
  /** The network in which `zkl` runs. Default: the machine's. */
  network: OwnNetwork | undefined;
  #cluster: ProcessCluster | undefined;
  readonly #servers = new Map<number, ServerProcess>();
  #program = '';
  #faultVersion = 0;

  constructor(cleanup: Cleanup) {
    this.cleanup = cleanup;
  }

  get cluster(): ProcessCluster {
    if (this.#cluster === undefined) throw new Error('This drill has started no cluster');
    return this.#cluster;
  }

  get target(): string[] {
    return ['--endpoints', [...(this.#cluster?.endpoints ?? []), ...this.endpoints].join(','), ...this.flags];
  }

  /** Reserves a cluster, and starts no server. */
  async plan(size: number): Promise<void> {
    this.#cluster = await ProcessCluster.of(this.cleanup, size);
    const modules = [await freshProgram('tests/robustness/injection/preload.ts'), pathToFileURL(NODE_ARGS[0]!)];
    this.#program = join(await temporaryDirectory(this.cleanup), 'server.mjs');
    await writeFile(this.#program, modules.map((url) => `await import(${JSON.stringify(url)});`).join('\n'));
  }

  /** Starts a new cluster, and waits until all its servers serve. */
  async serve(size: number, ...flags: string[]): Promise<void> {
    await this.plan(size);
    for (const id of this.cluster.ids) this.start(id, ...flags);
    await this.wait();
  }

  start(id: number, ...flags: string[]): ServerProcess {
    const server = this.cluster.startProgram(id, this.#program, ...flags);
    this.#servers.set(id, server);
    return server;
  }

  signal(id: number, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#servers.get(id)!.child.kill(signal);
  }

  async restart(id: number, ...flags: string[]): Promise<void> {
    await this.cluster.stop([id]);
    this.start(id, ...flags);
  }

  async wait(): Promise<void> {
    const { code, stderr } = await this.zkl('status', '--wait');
    expect(code, stderr).toBe(0);
  }

  /** Replaces the faults of a server's disk and clock. */
  inject(id: number, faults: Omit<FaultSpec, 'version'>): Promise<void> {
    const spec: FaultSpec = { ...faults, version: ++this.#faultVersion };
    return writeFile(faultSpecFileOf(this.cluster.path(id)), JSON.stringify(spec));
  }

  async follower(): Promise<number> {
    const { leaderId } = await this.client().cluster.members();
    return this.cluster.ids.findLast((id) => id !== leaderId)!;
  }

  client(): Client {
    return this.cleanup.use(createClient({ endpoints: this.cluster.endpoints, timeoutMs: PATIENCE_MS }));
  }

  zkl(...args: string[]): Promise<Omit<Run, 'json'>> {
    if (this.network === undefined) return zkl([...this.target, ...args]);
    const program = [process.execPath, process.env['CLI_PROGRAM_UNDER_TEST']!];
    return this.network.outputsOf(...program, ...this.target, ...args).then(
      (outputs) => ({ code: 0, ...outputs }),
      (error: unknown) => error as Omit<Run, 'json'>,
    );
  }

  async check(...args: string[]): Promise<Check> {
    return toCheck(await this.zkl('status', '--check', '--json', ...args));
  }

  /** Pastes the remedy's command that begins with `start` into a shell, and returns its output. */
  async paste({ remedy }: Problem, start: string, directory = '.'): Promise<string> {
    const command = remedy.split('`').find((part, at) => at % 2 === 1 && part.startsWith(start));
    expect(command, remedy).toBeDefined();
    const script = `zkl() { "$NODE" "$CLI" "$@"; }; cd "$DIRECTORY" && ${command}`;
    const environment = {
      DIRECTORY: directory,
      NODE: process.execPath,
      CLI: process.env['CLI_PROGRAM_UNDER_TEST'],
    };
    const { code, stdout, stderr } = await endOf(new ServerProcess(this.cleanup, ['sh', '-c', script], environment));
    expect(code, `${command}: ${stdout}${stderr}`).toBe(0);
    return stdout;
  }
}
