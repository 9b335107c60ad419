import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Watch } from '@zkl/client-sdk';
import { expect, test, vi } from 'vitest';
import { WatchBatcher } from './watch-batcher.ts';

/** A watch with a change that has arrived since the last run was taken. */
async function withChange() {
  const [steps, stop] = [new PassThrough({ objectMode: true }), new AbortController()];
  const changes = new WatchBatcher({ steps: () => steps } as unknown as Watch, '/a', stop.signal);
  steps.write({ kind: 'events', zxid: 6n, events: [{ type: 'set', path: '/a', zxid: 6n }] });
  await nextTurn();
  return { changes, steps, stop };
}

test('a change just before the start of a command is reported to its listener', async () => {
  const [{ changes }, restart] = [await withChange(), vi.fn()];
  changes.onDue = restart;
  expect(restart).toHaveBeenCalledOnce();
});

test('a run that is due does not start if the watch has been stopped since', async () => {
  const { changes, stop } = await withChange();
  stop.abort();
  expect(await changes.next()).toBeUndefined();
});

test('a watch that fails during a run reports the changes before it, and then its error', async () => {
  const { changes, steps } = await withChange();
  steps.destroy(new Error('revoked'));
  await nextTurn();
  expect(await changes.next()).toMatchObject({ zxid: 6n });
  await expect(changes.next()).rejects.toThrow('revoked');
});
