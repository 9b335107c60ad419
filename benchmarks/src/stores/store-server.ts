import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFile, rm } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { endProcess, hasEnded, lastLines, startProcess } from '../compare/systems/process.ts';
import type { Launch } from '../compare/systems/system.ts';

/** Both Postgres and Redis log this. */
const READY = /ready to accept connections/i;
const READY_TIMEOUT_MS = 60_000;

/** A Postgres or Redis server on 127.0.0.1, which can be killed and restarted on its data. */
export class StoreServer {
  readonly port: number;
  readonly #launch: Launch;
  readonly #logFile: string;
  #process: ChildProcess | undefined;

  constructor(port: number, launch: Launch, logFile: string) {
    this.port = port;
    this.#launch = launch;
    this.#logFile = logFile;
  }

  /** Resolves when the server accepts connections. */
  async start(): Promise<void> {
    await rm(this.#logFile, { force: true });
    this.#process = startProcess(this.#launch, this.#logFile, 'log');
    const deadlineMs = performance.now() + READY_TIMEOUT_MS;
    while (!READY.test(await readFile(this.#logFile, 'utf8'))) {
      if (hasEnded(this.#process) || performance.now() > deadlineMs)
        throw new Error(`The server on port ${this.port} did not start: ${await lastLines(this.#logFile)}`);
      await delay(50);
    }
  }

  async kill(): Promise<void> {
    if (this.#process !== undefined) await endProcess(this.#process);
  }

  /** Shuts the server down. After SIGKILL, Postgres would leave its shared memory allocated. */
  async stop(): Promise<void> {
    if (this.#process?.kill('SIGINT')) await once(this.#process, 'exit');
  }
}
