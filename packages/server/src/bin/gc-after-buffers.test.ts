import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('frees short-lived buffers long before V8 would', () => {
  // The program runs the timer's check itself, so the result does not depend on the machine's load.
  const program = `
    import { gcAfterBuffers } from ${JSON.stringify(new URL('gc-after-buffers.ts', import.meta.url).href)};
    let check;
    globalThis.setInterval = (callback) => ((check = callback), { unref() {} });
    gcAfterBuffers();
    const before = process.memoryUsage().arrayBuffers;
    let garbageMiB = 0;
    for (let at = 0; at < 256; at++) {
      globalThis.newest = new ArrayBuffer(2 ** 20);
      garbageMiB = Math.max(garbageMiB, (process.memoryUsage().arrayBuffers - before) / 2 ** 20);
      check();
    }
    console.log(garbageMiB);`;
  const args = ['--single-threaded-gc', '--input-type=module', '--eval', program];
  expect(Number(execFileSync(process.execPath, args, { encoding: 'utf8' }))).toBeLessThan(20);
});
