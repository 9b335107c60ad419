import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** V8 flags and their values. */
type Flags = Readonly<Record<string, number | false>>;

/**
 * Lets the old generation, and the buffers that V8 counts with it, grow further between major
 * garbage collections. The server keeps its data off the V8 heap, so the heap is small (about 25
 * MiB). With V8's default, network buffers trigger four major collections per second, which free
 * little and pause all writes. The trade-off is about 40 MB more memory, and several times that
 * under a flood of large JSON requests. A server with less than 1 GiB cannot spare as much.
 *
 * V8 still collects after 64 MiB of new buffers. `--external-memory-accounted-in-global-limit`
 * avoids that, but lets garbage grow with the data, and makes V8 collect without pause once the
 * data and the TLS connections take twice the heap limit.
 */
const COLLECT_LATER: Flags = { '--heap-growing-percent': getHeapStatistics().heap_size_limit < 2 ** 29 ? 50 : 150 };

/**
 * Makes V8 optimize functions sooner. A request passes through about a thousand small functions,
 * none of them hot. With V8's defaults, a freshly started server spends a quarter of its CPU time
 * in unoptimized code for many seconds.
 *
 * The threshold is measured in calls (default 3,000). The compilations delay a few of the first
 * writes. With still lower thresholds, V8 discards too much of its code.
 */
const COMPILE_SOONER: Flags = { '--invocation-count-for-turbofan': 900 };
/** Maglev is a much cheaper compiler, which can start after a few calls. */
const MAGLEV_SOONER: Flags = { '--invocation-count-for-maglev': 30, '--minimum-invocations-after-ic-update': 30 };
/**
 * By default, finished compilations wait in a queue to be freed. They take about 50 MB there, which
 * malloc never returns to the operating system.
 */
const FREE_COMPILATIONS_AT_ONCE: Flags = { '--maglev-destroy-on-background': false };

/**
 * Flags by V8 major version, 14 being that of Node.js 26. Other versions get no flags, because V8
 * prints an error for an unknown flag.
 */
const FLAGS: Readonly<Record<string, Flags>> = {
  14: { ...COLLECT_LATER, ...COMPILE_SOONER, ...MAGLEV_SOONER, ...FREE_COMPILATIONS_AT_ONCE },
};

/** Returns the flags to set for the V8 version `v8`. */
export function flagsFor(v8: string): Flags {
  return FLAGS[v8.split('.', 1)[0] ?? ''] ?? {};
}

/**
 * Sets the V8 flags, except those that the user passed to Node.js. The flags affect the whole
 * process, so a server inside an application never calls this.
 *
 * Call it after startup. Otherwise V8 optimizes code that will not run again, and rejects the
 * precompiled code of Node.js itself.
 */
export function tuneV8(given: readonly string[] = process.execArgv): void {
  const names = new Set(given.map((argument) => argument.replaceAll('_', '-').split('=')[0]));
  for (const [flag, value] of Object.entries(flagsFor(process.versions.v8))) {
    if (!names.has(flag)) setFlagsFromString(value === false ? `--no${flag.slice(1)}` : `${flag}=${value}`);
  }
}
