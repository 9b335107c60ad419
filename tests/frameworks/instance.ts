import { spawn } from 'node:child_process';
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import type { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';

/** A framework may compile before it responds, which takes minutes on a busy machine. */
export const COMPILE_MS = 600_000;
const RETRY_MS = 100;

/** A command that serves HTTP, in a process group of its own, as a shell would start it. */
export class Instance {
  output = '';
  /** The number of accepted requests that have no response yet. */
  pending = 0;
  /** The accepted requests that got no successful response. */
  readonly failures: string[] = [];
  readonly pid: number;
  readonly #port: number;
  readonly #agent = new Agent({ keepAlive: true });
  #hasEnded = false;

  constructor(cleanup: Cleanup, args: readonly string[], cwd: string, env: NodeJS.ProcessEnv) {
    const child = spawn(process.execPath, args, { cwd, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    this.pid = child.pid!;
    this.#port = Number(env['PORT']);
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (this.output += String(chunk)));
    // Its children inherit the pipes, so this event also waits for them.
    child.on('close', () => (this.#hasEnded = true));
    cleanup.add(async () => {
      this.#agent.destroy();
      this.#signalGroup('SIGKILL');
      await this.untilEnded();
    });
  }

  /** Resolves with the body, or with undefined if the request was not accepted or has failed. */
  send(method: 'GET' | 'POST', path: string): Promise<string | undefined> {
    // "100 Continue" shows that the server has accepted the request. A server that closes its port
    // or an idle connection may drop other requests, and a proxy sends those elsewhere.
    const headers = { expect: '100-continue', 'content-length': 0 };
    const outgoing = request({ host: '127.0.0.1', port: this.#port, method, path, headers, agent: this.#agent });
    let isAccepted = false;
    outgoing.on('continue', () => {
      isAccepted = true;
      this.pending += 1;
    });
    return new Promise<string>((resolve, reject) => {
      outgoing.on('error', reject).end();
      outgoing.on('response', (response) => {
        const status = response.statusCode!;
        text(response).then((body) => (status < 300 ? resolve(body) : reject(new Error(`${status} ${body}`))), reject);
      });
    })
      .catch((error: unknown) => void (isAccepted && this.failures.push(`${method} ${path}: ${String(error)}`)))
      .finally(() => (this.pending -= Number(isAccepted)));
  }

  /** Repeats a request until its response contains `expected`, and resolves with that response. */
  untilResponse(method: 'GET' | 'POST', path: string, expected = ''): Promise<string> {
    const attempt = async () => {
      if (this.#hasEnded) throw new Error('the process has ended');
      const body = await this.send(method, path);
      return body?.includes(expected) === true ? body : delay(RETRY_MS, undefined);
    };
    return until(`a response to ${method} ${path} with "${expected}"`, attempt, COMPILE_MS);
  }

  /** A terminal sends SIGINT to the whole group. */
  pressCtrlC(): Promise<void> {
    this.#signalGroup('SIGINT');
    return this.untilEnded();
  }

  async untilEnded(): Promise<void> {
    await until(`process ${this.pid} to end`, () => this.#hasEnded);
  }

  #signalGroup(signal: NodeJS.Signals): void {
    try {
      if (!this.#hasEnded) process.kill(-this.pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }
}
