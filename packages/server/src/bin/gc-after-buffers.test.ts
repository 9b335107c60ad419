import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('frees short-lived buffers long before V8 would, and checks rarely when there are none', () => {
  // The program has its own clock, so the result does not depend on the machine's load.
  const program = `
    import { gcAfterBuffers } from ${JSON.stringify(new URL('gc-after-buffers.ts', import.meta.url).href)};
    let [nowMs, checks, timer] = [0, 0];
    performance.now = () => nowMs;
    globalThis.setTimeout = (check, ms) => ((timer = { check, atMs: nowMs + ms }), { unref() {} });
    const tick = () => ++nowMs >= timer.atMs && (checks++, timer.check());
    gcAfterBuffers();
    const before = process.memoryUsage().arrayBuffers;
    let garbageMiB = 0;
    while (nowMs < 256) {
      globalThis.newest = new ArrayBuffer(2 ** 20);
      if (checks > 1) garbageMiB = Math.max(garbageMiB, (process.memoryUsage().arrayBuffers - before) / 2 ** 20);
      tick();
    }
    while (nowMs < 1000) tick();
    for (checks = 0; nowMs < 2000; ) tick();
    console.log(garbageMiB + ' ' + checks);`;
  const args = ['--single-threaded-gc', '--input-type=module', '--eval', program];
  const [garbageMiB, checks] = execFileSync(process.execPath, args, { encoding: 'utf8' }).split(' ').map(Number);
  expect(garbageMiB).toBeGreaterThan(0);
  expect(garbageMiB).toBeLessThan(20);
  expect(checks).toBe(20);
});
