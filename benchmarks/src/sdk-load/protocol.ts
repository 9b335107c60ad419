import type { Latencies } from '../latencies.ts';

/** The generator's `key=value` arguments. */
export interface Args {
  text(name: string, fallback: string): string;
  number(name: string, fallback: number): number;
}

export function parseArguments(words: readonly string[]): Args {
  const pairs = new Map(words.map((word) => [word.slice(0, word.indexOf('=')), word.slice(word.indexOf('=') + 1)]));
  return {
    text: (name, fallback) => pairs.get(name) ?? fallback,
    number(name, fallback) {
      const number = Number(pairs.get(name) ?? fallback);
      if (Number.isInteger(number)) return number;
      throw new RangeError(`${name} must be a whole number`);
    },
  };
}

/** Prints an event as one line of JSON. */
export function emit(event: string, fields: Readonly<Record<string, number>> = {}): void {
  process.stdout.write(`${JSON.stringify({ event, ...fields })}\n`);
}

/** Calls back when the parent process closes standard input or exits. */
export function onInputEnd(then: () => void): void {
  process.stdin.on('end', then).on('error', then).resume();
}

/** The count and the latency percentiles of an event. */
export function summaryOf(latencies: Latencies): Readonly<Record<string, number>> {
  const [p50 = 0, p99 = 0, p999 = 0, max = 0] = latencies.count === 0 ? [] : latencies.percentiles(0.5, 0.99, 0.999, 1);
  return { ops: latencies.count, p50, p99, p999, max };
}

/** Fractional Unix time in milliseconds, which is comparable between processes. */
export function epochMs(): number {
  return performance.timeOrigin + performance.now();
}

export function keyOf(index: number): string {
  return `/bench/node-${String(index).padStart(12, '0')}`;
}

export function folderOf(index: number): string {
  return `/fill-${String(index).padStart(6, '0')}`;
}
