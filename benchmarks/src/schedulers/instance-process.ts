import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { endProcess, hasEnded } from '../compare/systems/process.ts';
import type { Job, Report, Request, Settings } from './instance/protocol.ts';
import type { Attempt } from './outcome.ts';

/** The default time from SIGTERM to SIGKILL in Kubernetes. */
const GRACE_MS = 30_000;
const REPLY_TIMEOUT_MS = 60_000;

/** Controls one instance, and collects what it reports. */
export class InstanceProcess {
  readonly #child: ChildProcess;
  readonly #attempts = new Map<string, Attempt>();
  readonly #running = new Map<string, string>();
  readonly #replies = new Map<Report['kind'], Report>();
  #logTail = '';

  constructor(program: string, settings: Settings) {
    const env = { NODE_ENV: 'production' };
    this.#child = fork(program, [JSON.stringify(settings)], {
      env,
      execArgv: [],
      // Linux shares CPU time by session, so an instance gets its own, as each server does.
      detached: true,
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    const log = (text: unknown): void => void (this.#logTail = (this.#logTail + String(text)).slice(-2_000));
    this.#child.stderr!.on('data', log);
    this.#child.on('error', log).on('message', (report: Report) => this.#onReport(report));
  }

  get attempts(): Attempt[] {
    return [...this.#attempts.values()];
  }

  get isAlive(): boolean {
    return !hasEnded(this.#child);
  }

  get runningJobs(): string[] {
    return this.isAlive ? [...this.#running.values()] : [];
  }

  /** A crash that no scene has caused would distort the counts. */
  throwIfCrashed(): void {
    if (this.#child.exitCode) throw new Error(`An instance has crashed: ${this.#logTail}`);
  }

  async loaded(): Promise<void> {
    await this.#reply('loaded');
  }

  /** Resolves when the instance has registered the jobs. */
  async start(jobs: readonly Job[]): Promise<void> {
    await this.loaded();
    await this.#ask({ kind: 'start', jobs }, 'ready');
  }

  /** Shuts the library down and forgets the attempts. The process can then start again. */
  async reset(): Promise<void> {
    await this.#ask({ kind: 'close' }, 'closed');
    this.#attempts.clear();
  }

  async storeHasOpenRun(): Promise<boolean> {
    const reply = await this.#ask({ kind: 'inspect' }, 'inspected');
    return reply.kind === 'inspected' && reply.hasOpenRun;
  }

  signal(name: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(name);
  }

  /** Sends SIGTERM, and SIGKILL after the grace period. */
  async stop(): Promise<void> {
    const timer = setTimeout(() => void this.kill(), GRACE_MS);
    if (this.#child.kill('SIGTERM')) await once(this.#child, 'exit');
    clearTimeout(timer);
  }

  kill(): Promise<void> {
    return endProcess(this.#child);
  }

  #onReport(report: Report): void {
    if (report.kind === 'began') {
      this.#attempts.set(report.id, { job: report.job, beganAtMs: report.atMs, stepsAtMs: [] });
      this.#running.set(report.id, report.job);
    } else if (report.kind === 'step') this.#attempts.get(report.id)!.stepsAtMs.push(report.atMs);
    else if (report.kind === 'ended') this.#running.delete(report.id);
    else this.#replies.set(report.kind, report);
  }

  #ask(request: Request, replyKind: Report['kind']): Promise<Report> {
    this.#replies.delete(replyKind);
    this.#child.send(request);
    return this.#reply(replyKind);
  }

  async #reply(kind: Report['kind']): Promise<Report> {
    const deadlineMs = performance.now() + REPLY_TIMEOUT_MS;
    while (!this.#replies.has(kind)) {
      if (!this.isAlive || performance.now() > deadlineMs)
        throw new Error(`An instance did not report "${kind}": ${this.#logTail}`);
      await delay(100);
    }
    return this.#replies.get(kind)!;
  }
}
