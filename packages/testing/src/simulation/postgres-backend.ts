/**
 * The database's side of a simulated connection, on a real one.
 *
 * A statement must not wait for a lock in real time, because the holder cannot run meanwhile, and
 * PostgreSQL wakes waiters in no repeatable order. So a statement that would wait is cancelled by
 * `lock_timeout`, undone, and repeated in virtual time. To the application it has arrived later.
 */
import { TestClusterError } from '../errors.ts';
import type { PostgresPool } from './public-types.ts';
import type { Perform } from './remote-call.ts';
import type { ScheduledProcess } from './scheduler.ts';
import { show } from './trace.ts';

interface RealConnection {
  query(...values: unknown[]): Promise<unknown>;
  release(): void;
}

const BLOCKED = Symbol('blocked');
const CHECK_EVERY_MS = 20;
const NO_ACTIVE_TRANSACTION = '25P01';
/** Statements that have another effect, or fail, inside a savepoint. */
const CONTROL = /^(\s|--.*\n|\/\*.*?\*\/)*(BEGIN|START|COMMIT|END|ROLLBACK|ABORT|SAVEPOINT|RELEASE|SET)\b/i;
const RAISE_DEADLOCK = "DO $$ BEGIN RAISE deadlock_detected USING MESSAGE = 'deadlock detected'; END $$";

const backendsOfPools = new WeakMap<PostgresPool, Set<PostgresBackend>>();

/** By how much `borrow` has raised the `max` of each real pool. */
const borrowedCounts = new WeakMap<PostgresPool, number>();

/** The `max` that the application gave to a pool. */
export function connectionsMaxOf(pool: PostgresPool): number {
  return (pool.options?.max ?? Infinity) - (borrowedCounts.get(pool) ?? 0);
}

/**
 * Takes a real connection that does not count against `max`. One real pool serves the pools of all
 * processes, and a wait in it would never end, because virtual time stands still meanwhile.
 */
async function borrow(pool: PostgresPool): Promise<RealConnection> {
  const raiseMax = (by: number): void => {
    if (pool.options?.max !== undefined) Object.assign(pool.options, { max: pool.options.max + by });
    borrowedCounts.set(pool, (borrowedCounts.get(pool) ?? 0) + by);
  };
  raiseMax(1);
  try {
    const real = (await pool.connect()) as RealConnection;
    const release = (): void => {
      real.release();
      raiseMax(-1);
    };
    return { query: (...values) => real.query(...values), release };
  } catch (error) {
    raiseMax(-1);
    throw error;
  }
}

/** `NOWAIT` fails with the same code, but from another routine. */
function isLockTimeout(error: unknown): boolean {
  const { code, routine } = error as { code?: string; routine?: string };
  return code === '55P03' && routine === 'ProcessInterrupts';
}

export class PostgresBackend {
  readonly #process: ScheduledProcess;
  readonly #pool: PostgresPool;
  readonly #all: Set<PostgresBackend>;
  #real: RealConnection | undefined;
  #isInTransaction = false;
  #mayHoldSessionLocks = false;
  /** Its statement met a lock, and no lock can have been released since. */
  #isBlocked = false;
  #isClosed = false;

  constructor(process: ScheduledProcess, pool: PostgresPool) {
    [this.#process, this.#pool, this.#all] = [process, pool, backendsOfPools.getOrInsert(pool, new Set())];
    process.scheduler.cleanups.push(() => this.close());
  }

  async query(values: unknown[], perform: Perform): Promise<unknown> {
    const text = String((values[0] as { text?: string } | undefined)?.text ?? values[0]);
    let result = await perform(() => this.#attempt(text, values));
    if (result !== BLOCKED) return result;
    const retry = async (): Promise<unknown> => {
      while (result === BLOCKED) {
        await this.#process.scheduler.world.sleep(CHECK_EVERY_MS);
        if (!this.#isBlocked) result = await perform(() => this.#attempt(text, values));
        else if (this.#isDeadlocked()) await perform(() => this.#attempt('', [RAISE_DEADLOCK], false));
      }
      return result;
    };
    const what = `a database lock in ${show(text)}`;
    this.#process.log('waits for', what);
    return this.#process.waitFor(what, retry());
  }

  /** Does what the end of a connection does, but keeps the real one for the pool. */
  async close(): Promise<void> {
    const real = this.#real;
    [this.#real, this.#isClosed] = [undefined, true];
    if (real === undefined) return;
    const { scheduler, name } = this.#process;
    if (this.#isInTransaction) scheduler.record(() => `the database rolls back the transaction of ${name}`);
    this.#wakeAll();
    this.#all.delete(this);
    await real.query('ROLLBACK; RESET lock_timeout; SELECT pg_advisory_unlock_all()').finally(() => real.release());
  }

  async #attempt(text: string, values: unknown[], mayWait = !CONTROL.test(text)): Promise<unknown> {
    if (this.#isClosed) throw new Error('the connection is closed');
    const real = (this.#real ??= await this.#connect());
    const hasSavepoint = this.#isInTransaction && mayWait;
    const mayEndTransaction = !mayWait || text.includes(';');
    try {
      if (hasSavepoint) await real.query('SAVEPOINT zkl');
      const result = await real.query(...values);
      this.#mayHoldSessionLocks ||= /advisory_lock/i.test(text);
      if (mayEndTransaction) await this.#readState(real);
      if (hasSavepoint && this.#isInTransaction) await real.query('RELEASE zkl');
      if (mayEndTransaction || this.#mayHoldSessionLocks) this.#wakeAll();
      return result;
    } catch (error) {
      if (isLockTimeout(error) && (hasSavepoint || !this.#isInTransaction)) {
        await real.query(hasSavepoint ? 'ROLLBACK TO zkl; RELEASE zkl' : 'ROLLBACK');
        this.#isBlocked = true;
        return BLOCKED;
      }
      await this.#readState(real);
      this.#wakeAll();
      throw error;
    }
  }

  /** A failure here is no simulated fault, so the application must not be able to hide it. */
  async #connect(): Promise<RealConnection> {
    try {
      const real = await borrow(this.#pool);
      this.#all.add(this);
      await real.query("SET lock_timeout = '5ms'");
      return real;
    } catch (cause) {
      const message = `p.postgres() gets no connection: ${(cause as Error).message}`;
      this.#process.scheduler.fail(new TestClusterError('WRONG_STATE', message, { cause }));
      throw cause;
    }
  }

  async #readState(real: RealConnection): Promise<void> {
    this.#isInTransaction = await real.query('SAVEPOINT zkl; RELEASE zkl').then(
      () => true,
      (error: { code?: string }) => error.code !== NO_ACTIVE_TRANSACTION,
    );
  }

  #wakeAll(): void {
    for (const backend of this.#all) backend.#isBlocked = false;
  }

  /** PostgreSQL never sees two waiters at once, so it cannot find a deadlock itself. */
  #isDeadlocked(): boolean {
    const holders = [...this.#all].filter((each) => each.#isInTransaction || each.#mayHoldSessionLocks);
    return holders.length > 1 && holders.includes(this) && holders.every((each) => each.#isBlocked);
  }
}
