/**
 * Records the use of values that cannot be simulated. They rarely change the course of a run, so
 * they are only reported if its replay differs.
 */
import nodeCrypto from 'node:crypto';
import os from 'node:os';
import perfHooks from 'node:perf_hooks';
import v8 from 'node:v8';
import { runningApplication, type ScheduledProcess, type Scheduler } from './scheduler.ts';
import { placeOf, siteOf, type Site } from './trace.ts';
import { wrap, type Wrapper } from './wrap-builtins.ts';

export function noteRealValue({ scheduler: { realValues } }: ScheduledProcess, source: string, site?: Site): void {
  if (!realValues.has(source)) realValues.set(source, site ?? siteOf(noteRealValue));
}

/** One line for each source of real values, with the place of its first use. */
export const realValuesOf = ({ realValues }: Scheduler): string[] =>
  [...realValues].map(([source, site]) => `The seed does not control ${source} ${placeOf(site)}.`);

function note(object: object, prefix: string, names: string[], isReal = (_first: unknown): boolean => true): void {
  for (const name of names) {
    const noting: Wrapper = (owner, real, values) => {
      if (isReal(values[0])) noteRealValue(owner, `${prefix}.${name}()`);
      return real(...values);
    };
    wrap(object, [name], noting, runningApplication);
  }
}

const isRandomized = (algorithm: unknown): boolean =>
  /^(ECDSA|RSA-|ML-)/i.test(String((algorithm as { name?: unknown } | undefined)?.name ?? algorithm));

export function installRealValues(): void {
  // OpenSSL draws these numbers itself, and Node.js cannot seed it.
  note(nodeCrypto, 'crypto', ['sign', 'publicEncrypt', 'encapsulate', 'generatePrime', 'generatePrimeSync']);
  note(nodeCrypto, 'crypto', ['createSign', 'createDiffieHellman', 'createDiffieHellmanGroup', 'getDiffieHellman']);
  note(crypto.subtle, 'subtle', ['sign', 'encrypt', 'encapsulateBits', 'encapsulateKey'], isRandomized);
  note(crypto.subtle, 'subtle', ['wrapKey']);
  // A constant would let a check for a memory leak pass.
  note(process.memoryUsage, 'process.memoryUsage', ['rss']);
  note(process, 'process', ['memoryUsage', 'availableMemory', 'resourceUsage', 'getActiveResourcesInfo']);
  note(os, 'os', ['freemem']);
  note(v8, 'v8', ['getHeapStatistics', 'getHeapSpaceStatistics', 'getHeapCodeStatistics', 'getCppHeapStatistics']);
  // These read the clock inside Node.js.
  note(v8, 'v8', ['startCpuProfile', 'startHeapProfile']);
  note(v8.GCProfiler.prototype, 'GCProfiler', ['start']);
  note(process.report, 'process.report', ['getReport']);
  note(performance, 'performance', ['timerify', 'toJSON']);
  note(perfHooks, 'perf_hooks', ['timerify', 'createSlidingWindowHistogram']);
  note(perfHooks.PerformanceObserver.prototype, 'PerformanceObserver', ['observe']);
  note(Object.getPrototypeOf(perfHooks.createHistogram()) as object, 'histogram', ['recordDelta']);
}
