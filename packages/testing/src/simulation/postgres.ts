/** Implements `SimulatedProcess.postgres`: the application's side of a pool and its connections. */
import { EventEmitter } from 'node:events';
import type { PostgresPool } from './api.js';
import { check } from './check.js';
import { PostgresBackend } from './postgres-backend.js';
import { connectionReset, LATENCY_MS_MAX, type Send } from './remote.js';
import type { ScheduledProcess } from './scheduler.js';

class Connection extends EventEmitter {
  readonly #send: Send;
  readonly #backend: PostgresBackend;
  readonly #process: ScheduledProcess;
  readonly #idle: Connection[];
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(send: Send, process: ScheduledProcess, pool: PostgresPool, idle: Connection[]) {
    super();
    [this.#send, this.#process, this.#idle] = [send, process, idle];
    this.#backend = new PostgresBackend(process, pool);
    process.onKill.push(() => this.#close());
  }

  query(...values: unknown[]): Promise<unknown> {
    rejectCallbacks(this.#process, values);
    const result = this.#last.then(() => {
      if (this.#isClosed) throw connectionReset();
      return this.#send('query', values, (sent, perform) => this.#backend.query(sent, perform));
    });
    this.#last = result.catch((error: { code?: string }) => error.code === 'ECONNRESET' && this.#close());
    return result;
  }

  /** As in `pg`, a transaction that was left open continues with the connection's next user. */
  release(destroys?: unknown): void {
    if (destroys) this.#close();
    if (!this.#isClosed) this.#idle.push(this);
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const { scheduler } = this.#process;
    // A statement that was already sent, such as a COMMIT, arrives first.
    void scheduler.world
      .sleep(2 * LATENCY_MS_MAX)
      .then(() => scheduler.outside({ what: 'ROLLBACK', site: {} }, () => this.#backend.close()))
      .catch((error: unknown) => scheduler.fail(error));
  }
}

/** Also fails the run, because the application may take the error for a fault. */
function rejectCallbacks({ scheduler }: ScheduledProcess, values: unknown[]): void {
  try {
    for (const value of values) {
      const isPlain = typeof value !== 'function' && !('submit' in Object(value));
      check(isPlain, 'an argument', value, 'no callback or cursor: p.postgres() supports only promises');
    }
  } catch (error) {
    scheduler.fail(error);
    throw error;
  }
}

export function simulatedPool<T extends PostgresPool>(send: Send, process: ScheduledProcess, pool: T): T {
  check('totalCount' in Object(pool), 'pool', pool?.constructor.name, 'a Pool of the package pg');
  const idle: Connection[] = [];
  const take = (): Connection => idle.pop() ?? new Connection(send, process, pool, idle);
  // Query builders recognise a pool by the name of its class.
  class Pool extends EventEmitter {
    async connect(...values: unknown[]): Promise<Connection> {
      rejectCallbacks(process, values);
      return take();
    }

    async query(...values: unknown[]): Promise<unknown> {
      const connection = take();
      return connection.query(...values).finally(() => connection.release());
    }

    async end(): Promise<void> {
      for (const connection of idle.splice(0)) connection.release(true);
    }
  }
  return new Pool() as unknown as T;
}
