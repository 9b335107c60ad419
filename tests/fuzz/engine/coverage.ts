import { Session } from 'node:inspector/promises';

interface Range {
  readonly startOffset: number;
  readonly endOffset: number;
  readonly count: number;
}

/**
 * Measures block coverage of zkl's sources through V8's inspector, so that fuzzing is
 * coverage-guided without instrumentation. A process can have only one instance.
 */
export class Coverage {
  readonly #session = new Session();
  readonly #seen = new Set<string>();

  /** Starts collecting coverage. */
  async start(): Promise<void> {
    this.#session.connect();
    await this.#session.post('Profiler.enable');
    await this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
  }

  /**
   * Whether any block has run since the last call for the first time, or ten times as often as
   * before.
   */
  async hasFresh(): Promise<boolean> {
    const before = this.#seen.size;
    const { result } = await this.#session.post('Profiler.takePreciseCoverage');
    for (const { url, scriptId, functions } of result) {
      if (!isOurs(url)) continue;
      for (const { ranges } of functions) {
        for (const { startOffset, endOffset, count } of ranges as Range[]) {
          const often = Math.min(2, Math.floor(Math.log10(count)));
          if (count > 0) this.#seen.add(`${scriptId} ${startOffset} ${endOffset} ${often}`);
        }
      }
    }
    return this.#seen.size > before;
  }

  /** The number of distinct coverage features seen so far. */
  get blocks(): number {
    return this.#seen.size;
  }

  async stop(): Promise<void> {
    await this.#session.post('Profiler.stopPreciseCoverage');
    this.#session.disconnect();
  }
}

function isOurs(url: string): boolean {
  return url.includes('/packages/') && !url.includes('/node_modules/') && !url.includes('/gen/');
}
