import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { flagsFor } from './tune-v8.ts';

it('gives V8 only flags that it knows', () => {
  const flags = Object.keys(flagsFor(process.versions.v8));
  expect(flags.length).toBeGreaterThan(1);
  const known = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8', maxBuffer: 16 * 1024 * 1024 });
  for (const flag of flags) expect(known).toMatch(new RegExp(`^ *${flag} `, 'm'));
});

/** Replaces 1 GiB of buffers in a tuned process that also holds 2 GiB of data. */
function replaceBuffers(...flags: string[]) {
  // No buffer is written to, so they take no memory. The recent ones outlive minor collections.
  const program = `
    import { setImmediate } from 'node:timers/promises';
    import { GCProfiler } from 'node:v8';
    import { tuneV8 } from ${JSON.stringify(new URL('tune-v8.ts', import.meta.url).href)};
    tuneV8();
    const MIB = 2 ** 20;
    globalThis.data = Array.from({ length: 64 }, () => new ArrayBuffer(32 * MIB));
    globalThis.recent = Array.from({ length: 128 }, () => new ArrayBuffer(MIB));
    gc();
    const live = process.memoryUsage().arrayBuffers;
    const profiler = new GCProfiler();
    profiler.start();
    let garbageMiB = 0;
    for (let at = 0; at < 1024; at++) {
      recent[at % recent.length] = new ArrayBuffer(MIB);
      garbageMiB = Math.max(garbageMiB, (process.memoryUsage().arrayBuffers - live) / MIB);
      await setImmediate();
    }
    const full = profiler.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact');
    console.log(JSON.stringify({ garbageMiB, fullCollections: full.length }));`;
  const args = [...flags, '--expose-gc', '--input-type=module', '--eval', program];
  const output = execFileSync(process.execPath, args, { encoding: 'utf8' });
  return JSON.parse(output) as { garbageMiB: number; fullCollections: number };
}

it('keeps the garbage of buffers from growing with the data', () => {
  // Without background threads, the result does not depend on the machine's load.
  const { garbageMiB } = replaceBuffers('--max-old-space-size=4096', '--single-threaded-gc');
  expect(garbageMiB).toBeLessThan(400);
});

it('does not collect without pause if the data are much larger than the heap', () => {
  const { fullCollections } = replaceBuffers('--max-old-space-size=512');
  expect(fullCollections).toBeGreaterThan(0);
  expect(fullCollections).toBeLessThan(40);
});

it('leaves a version alone that it does not know', () => {
  expect(flagsFor('99.1.2')).toEqual({});
});
