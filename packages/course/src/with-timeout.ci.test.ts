import { expect, it } from 'vitest';
import { withTimeout } from './with-timeout.ts';

const block = (ms = Infinity): undefined => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

/** A loop that calls this spends most of its time in the kernel. */
function cpuUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

it('repeats a trial that was suspended, and returns its own result', () => {
  let attempts = 0;
  expect(withTimeout(200)(() => ((attempts += 1) === 1 ? block() : { message: 'own' }))).toEqual({ message: 'own' });
});

it('waits for a trial that gets a twentieth of a core', () => {
  const starved = (): undefined => {
    for (let step = 0; step < 10; step++) {
      for (const endUs = cpuUs() + 5_000; cpuUs() < endUs;);
      block(95);
    }
  };
  expect(withTimeout(300)(starved)).toBeUndefined();
});

it('does not call a blocked trial an endless loop', () => {
  expect(withTimeout(200)(block)?.message).toMatch(/used almost no CPU time. Look for a call that blocks/);
});

it('names an endless loop by its CPU time', () => {
  const spin = (): never => {
    for (;;);
  };
  expect(withTimeout(100)(spin)?.message).toMatch(/of CPU time. Look for an endless loop.$/);
});
