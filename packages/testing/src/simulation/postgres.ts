/** Implements `SimulatedProcess.postgres`: the application's side of a pool and its connections. */
import { EventEmitter } from 'node:events';
import type { PostgresPool } from './public-types.ts';
import { check } from './check-argument.ts';
import { connectionsMaxOf, PostgresBackend } from './postgres-backend.ts';
import { connectionReset, LATENCY_MS_MAX, type Send } from './remote-call.ts';
import type { ScheduledProcess } from './scheduler.ts';

class Connection extends EventEmitter {
  readonly #send: Send;
  readonly #backend: PostgresBackend;
  readonly #process: ScheduledProcess;
  readonly #onRelease: () => void;
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(send: Send, process: ScheduledProcess, pool: PostgresPool, onRelease: () => void) {
    super();
    [this.#send, this.#process, this.#onRelease] = [send, process, onRelease];
    this.#backend = new PostgresBackend(process, pool);
    process.onKill.push(() => this.#close());
  }

  get isClosed(): boolean {
    return this.#isClosed;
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
    this.#onRelease();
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

/** The connections of one simulated pool. When `max` are in use, callers wait in their order. */
class Connections {
  readonly #send: Send;
  readonly #process: ScheduledProcess;
  readonly #pool: PostgresPool;
  readonly #idle: Connection[] = [];
  readonly #busy = new Set<Connection>();
  readonly #waiters = new Set<() => void>();

  constructor(send: Send, process: ScheduledProcess, pool: PostgresPool) {
    [this.#send, this.#process, this.#pool] = [send, process, pool];
  }

  async take(): Promise<Connection> {
    if (this.#busy.size < connectionsMaxOf(this.#pool)) return this.#checkOut();
    const what = 'a connection of its database pool';
    this.#process.log('waits for', what);
    return this.#process.waitFor(what, this.#process.keepAlive(this.#wait()));
  }

  closeIdle(): void {
    for (const connection of this.#idle.splice(0)) connection.release(true);
  }

  #wait(): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const serve = (): void => {
        clearTimeout(timer);
        resolve(this.#checkOut());
      };
      const giveUp = (): void => {
        this.#waiters.delete(serve);
        reject(new Error('timeout exceeded when trying to connect'));
      };
      const timeoutMs = this.#pool.options?.connectionTimeoutMillis;
      const timer = timeoutMs ? setTimeout(giveUp, timeoutMs) : undefined;
      this.#waiters.add(serve);
    });
  }

  #checkOut(): Connection {
    const connection: Connection =
      this.#idle.pop() ?? new Connection(this.#send, this.#process, this.#pool, () => this.#checkIn(connection));
    this.#busy.add(connection);
    return connection;
  }

  #checkIn(connection: Connection): void {
    if (!this.#busy.delete(connection)) return;
    if (!connection.isClosed) this.#idle.push(connection);
    const [serve] = this.#waiters;
    if (serve === undefined) return;
    this.#waiters.delete(serve);
    serve();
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
  const connections = new Connections(send, process, pool);
  // Query builders recognise a pool by the name of its class.
  class Pool extends EventEmitter {
    async connect(...values: unknown[]): Promise<Connection> {
      rejectCallbacks(process, values);
      return connections.take();
    }

    async query(...values: unknown[]): Promise<unknown> {
      const connection = await connections.take();
      return connection.query(...values).finally(() => connection.release());
    }

    async end(): Promise<void> {
      connections.closeIdle();
    }
  }
  return new Pool() as unknown as T;
}
