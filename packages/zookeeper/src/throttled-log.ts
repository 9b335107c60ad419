import type { HostLogger } from './host-interface.ts';
import type { Runtime } from './runtime.ts';

const INTERVAL_MS = 60_000;
const LINES_PER_INTERVAL = 10;

type Fields = { readonly event: string } & Readonly<Record<string, unknown>>;

/**
 * Logs at most ten lines a minute for each event, because clients can cause these events at any
 * rate. The field `suppressed` counts the lines dropped since the previous one.
 */
export class ThrottledLog {
  readonly #target: HostLogger;
  readonly #runtime: Runtime;
  readonly #events = new Map<string, { startMs: number; lines: number; suppressed: number }>();

  constructor(logger: HostLogger, runtime: Runtime) {
    this.#target = logger;
    this.#runtime = runtime;
  }

  warn(fields: Fields, message: string): void {
    this.#write('warn', fields, message);
  }

  error(fields: Fields, message: string): void {
    this.#write('error', fields, message);
  }

  #write(level: keyof HostLogger, fields: Fields, message: string): void {
    const nowMs = this.#runtime.nowMs();
    let state = this.#events.get(fields.event);
    if (state === undefined || nowMs - state.startMs >= INTERVAL_MS) {
      state = { startMs: nowMs, lines: 0, suppressed: state?.suppressed ?? 0 };
      this.#events.set(fields.event, state);
    }
    if (++state.lines > LINES_PER_INTERVAL) {
      state.suppressed += 1;
      return;
    }
    const { suppressed } = state;
    state.suppressed = 0;
    this.#target[level]({ ...fields, ...(suppressed > 0 && { suppressed }) }, message);
  }
}
