import { EXIT_INTERRUPTED } from '../output/explain-error.ts';
import { dieIfFileCallPending } from './exit-if-hung.ts';
import { PROGRAM_SIGNALS } from './program-signals.ts';

/** The termination signals: Ctrl-C, `kill`, a closed terminal, and Ctrl-\. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const satisfies readonly NodeJS.Signals[];

/**
 * Handles termination signals. The first one aborts the current command gracefully, so that it can
 * still report whether its write was applied. A second one exits the process. While a user's
 * command is running, signals are forwarded to that command.
 */
export class TerminationSignals implements Disposable {
  readonly #abort = new AbortController();
  #relay: ((name: NodeJS.Signals) => void) | undefined;

  constructor() {
    for (const name of SIGNALS) if (!PROGRAM_SIGNALS.includes(name)) process.on(name, this.#onSignal);
  }

  /** Aborted by the first termination signal. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Forwards signals until the returned function is called. A second Ctrl-C still exits. */
  relayTo(relay: (name: NodeJS.Signals) => void): () => void {
    this.#relay = relay;
    return () => {
      this.#relay = undefined;
    };
  }

  [Symbol.dispose](): void {
    for (const name of SIGNALS) process.off(name, this.#onSignal);
  }

  readonly #onSignal = (name: NodeJS.Signals): void => {
    const isFirst = !this.#abort.signal.aborted;
    // Closing a terminal sends SIGHUP twice (kernel and shell), so it never counts as a second
    // signal.
    if (!isFirst && name !== 'SIGHUP' && (this.#relay === undefined || name === 'SIGINT')) {
      // This listener runs after those that end a user's command.
      process.once('exit', () => dieIfFileCallPending('SIGINT'));
      process.exit(EXIT_INTERRUPTED);
    }
    this.#relay?.(name);
    if (isFirst) this.#abort.abort(new DOMException('interrupted', 'AbortError'));
  };
}
