/**
 * A framework may call `process.exit` in the same event loop iteration in which the application
 * called `close`. Calls are normally sent at the end of an iteration, so the record of a job's
 * shutdown and the release of locks would never leave. While a client closes, this file sends them
 * at the process's `exit` event, where only synchronous code can run.
 */
import type { Connection } from '../connection/connection.ts';

/**
 * The closing clients share one listener, because Node.js warns about more than ten. It carries
 * their callbacks, so that each simulated process has its own, and other copies of the SDK find it.
 */
const CALLBACKS: unique symbol = Symbol.for('zkl.exitCallbacks');
type SharedListener = (() => void) & { readonly [CALLBACKS]: Set<() => void> };

/** Returns the function that removes the callback. */
function onExit(callback: () => void): () => void {
  let listener = process.listeners('exit').find((each) => CALLBACKS in each) as SharedListener | undefined;
  if (listener === undefined) {
    const callbacks = new Set<() => void>();
    listener = Object.assign(() => callbacks.forEach((each) => each()), { [CALLBACKS]: callbacks });
    process.on('exit', listener);
  }
  const callbacks = listener[CALLBACKS].add(callback);
  return () => {
    if (callbacks.delete(callback) && callbacks.size === 0) process.off('exit', listener);
  };
}

/** Sends the last calls of one client if its process exits before `close` has finished. */
export class ExitGuard {
  /** The client's open connections. */
  readonly connections: Set<Connection> = new Set();

  /**
   * Call this before the shutdown writes anything, and the result when it has finished.
   *
   * @param writeQueued - Hands the queued calls to their connections.
   */
  arm(writeQueued: () => void): () => void {
    // A TLS socket performs one write per iteration, so everything must be part of that write.
    this.#cork();
    setImmediate(() => this.#each((connection) => connection.uncork?.()));
    return onExit(() => {
      this.#cork();
      writeQueued();
      this.#each((connection) => connection.flush());
    });
  }

  #cork(): void {
    this.#each((connection) => connection.cork?.());
  }

  #each(action: (connection: Connection) => void): void {
    for (const connection of this.connections) action(connection);
  }
}
