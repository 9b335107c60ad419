import type { ChildProcess } from 'node:child_process';
import { STOPPING } from '../api/admin/readiness.ts';
import type { ServerStatus } from '../api/services/cluster-service.ts';
import { deferred, type Deferred } from '../base/deferred.ts';
import { silentLogger, type Logger } from '../base/logging/logger.ts';
import { ServerError } from '../base/errors/server-error.ts';
import { toServerError } from '../base/errors/to-server-error.ts';
import type { MemberAddress, Members } from '../options/parse-member-addresses.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import { LeaveError } from '../replica/leave-cluster.ts';
import type { ResyncOptions } from '../replica/resync.ts';
import { writeLine } from './child-logs.ts';
import { VIEW_EVERY_MS, type Call, type FromChild, type ToChild, type View } from './child-messages.ts';
import { deserializeError } from './serialized-error.ts';
import type { ServerBackend } from './server-backend.ts';
import { cannotSpawn, spawnChild } from './spawn-child.ts';

/** A child that is silent for this long is reported as not serving. */
const SILENT_MS_MAX = 2_000;
/** The result of a call that the child did not answer before it exited. */
const EXITED = Symbol('exited');

/** The application's side of a server in a child process. The other is `bin/child.ts`. */
export class ChildServer implements ServerBackend {
  readonly #child: ChildProcess;
  readonly #logger: Logger;
  readonly #calls = new Map<number, Deferred<unknown>>();
  readonly #started = deferred<void>();
  readonly #ready = deferred<void>();
  readonly #failed = deferred<ServerError>();
  readonly #exited = deferred<void>();
  readonly #timer = setInterval(() => this.#onTick(), VIEW_EVERY_MS).unref();
  #options: ServerOptions;
  /** The child sends the first one before `start` hands this object to any caller. */
  #view!: View;
  #lastCallId = 0;
  /** Counted in ticks, so that an application that was blocked does not blame the child. */
  #silentMs = 0;
  #isStopping = false;
  #hasFailed = false;
  #hasExited = false;

  private constructor(child: ChildProcess, options: ServerOptions, logger: Logger) {
    this.#child = child;
    this.#options = options;
    this.#logger = logger;
    child.on('message', (message: FromChild) => this.#onMessage(message));
    child.on('error', (error) => this.#fail(cannotSpawn(error)));
    // Unlike `exit`, this event follows the last message, and also a failure to start.
    child.on('close', (code, signal) => this.#onExit(signal ?? `exit code ${code}`));
  }

  /** Resolves when the server listens. After an error, the child has exited. */
  static async start(options: ServerOptions, logger: Logger): Promise<ChildServer> {
    const server = new ChildServer(await spawnChild(), options, logger);
    try {
      server.#send({ kind: 'start', options, logs: logger !== silentLogger });
      await server.#started.promise;
      return server;
    } catch (error) {
      await server.#kill();
      throw error;
    }
  }

  get options(): ServerOptions {
    return this.#options;
  }

  get members(): Members {
    return this.#view.members;
  }

  get address(): MemberAddress {
    return this.#view.address;
  }

  get adminAddress(): MemberAddress | undefined {
    return this.#view.adminAddress;
  }

  get connections(): number {
    return this.#hasExited ? 0 : this.#view.connections;
  }

  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  get failed(): Promise<ServerError> {
    return this.#failed.promise;
  }

  status(): ServerStatus {
    const { status } = this.#view;
    if (this.#hasExited || this.#silentMs >= SILENT_MS_MAX) {
      const reason = `The process of this server ${this.#hasExited ? 'has exited' : 'does not respond'}.`;
      return { ...status, serving: false, notServing: reason, ready: false, notReady: reason };
    }
    return this.#isStopping ? { ...status, ready: false, notReady: STOPPING } : { ...status };
  }

  async reload(): Promise<void> {
    await this.#call({ method: 'reload' });
  }

  async expireSession(sessionId: bigint): Promise<boolean> {
    return (await this.#call({ method: 'expireSession', sessionId })) === true;
  }

  async leave(): Promise<void> {
    const outcome = this.#hasExited ? 'rejected' : 'unknown';
    if ((await this.#call({ method: 'leave' })) !== EXITED) return;
    throw new LeaveError({ code: 'SHUTTING_DOWN', outcome, message: 'Its process has exited: use "zkl members".' });
  }

  async resync(options: ResyncOptions): Promise<void> {
    await this.#call({ method: 'resync', options });
  }

  async stop(graceful: boolean, drained?: Promise<unknown>): Promise<void> {
    this.#isStopping = true;
    this.#ready.reject(new ServerError('INTERNAL', 'the server was stopped before it became ready'));
    const stopped = this.#call({ method: 'stop', graceful });
    try {
      await drained;
      this.#send({ kind: 'drained' });
      await stopped;
    } finally {
      await this.#kill();
    }
  }

  #call(call: Call): Promise<unknown> {
    if (this.#hasExited) return Promise.resolve(EXITED);
    const [id, reply] = [++this.#lastCallId, deferred<unknown>()];
    this.#send({ kind: 'call', id, call });
    this.#calls.set(id, reply);
    return reply.promise;
  }

  /** Sending fails only if the child is gone, which `#onExit` reports. */
  #send(message: ToChild): void {
    if (this.#child.connected) this.#child.send(message, () => undefined);
  }

  #onMessage(message: FromChild): void {
    this.#silentMs = 0;
    switch (message.kind) {
      case 'view':
        this.#view = message.view;
        return;
      case 'started':
        this.#options = message.options;
        return this.#started.resolve();
      case 'ready':
        return this.#ready.resolve();
      case 'failed':
        return this.#fail(toServerError(deserializeError(message.error)));
      case 'log':
        return writeLine(this.#logger, message.line);
      case 'reply': {
        const reply = this.#calls.get(message.id);
        this.#calls.delete(message.id);
        return message.error ? reply?.reject(deserializeError(message.error)) : reply?.resolve(message.result);
      }
    }
  }

  #onTick(): void {
    this.#silentMs += VIEW_EVERY_MS;
    const isStuck = this.#silentMs >= SILENT_MS_MAX + this.#options.timing.shutdownGraceMs;
    if (!this.#isStopping || !isStuck || this.#child.killed) return;
    this.#logger.error({ event: 'stop_failed' }, "the server's process does not respond: killing it");
    void this.#kill();
  }

  #kill(): Promise<void> {
    if (this.#child.pid !== undefined) this.#child.kill('SIGKILL');
    return this.#exited.promise;
  }

  #onExit(how: string): void {
    this.#hasExited = true;
    clearInterval(this.#timer);
    if (!this.#child.killed && !this.#hasFailed) {
      const message = `the server's process ended unexpectedly (${how}): check standard error and the memory limit, and start the server again`;
      this.#logger.fatal({ event: 'failed', code: 'INTERNAL', serverId: this.#options.serverId }, message);
      this.#fail(new ServerError('INTERNAL', message));
    }
    for (const reply of this.#calls.values()) reply.resolve(EXITED);
    this.#exited.resolve();
  }

  #fail(error: ServerError): void {
    this.#hasFailed = true;
    this.#started.reject(error);
    this.#ready.reject(error);
    this.#failed.resolve(error);
  }
}
