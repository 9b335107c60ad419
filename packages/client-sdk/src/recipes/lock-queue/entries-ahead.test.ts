import { parseEntryName } from '@zkl/wire/internal';
import { expect, it, vi } from 'vitest';
import { MemoryQueue, QUEUE_PATH } from '../../testing/memory-lock-queue.ts';
import { EntriesAhead } from './entries-ahead.ts';
import { readFront } from './queue-front.ts';

/** Consecutive children with one prefix. Those with `gone-` are deleted, which leaves a gap. */
type Run = readonly [prefix: string, count: number];

const RUNS: readonly Run[] = [
  ['lock-', 1],
  ['lock-', 70],
  ['read-', 70],
  ['write-', 1],
  ['gone-', 70],
  ['', 70],
  ['7f__lock__', 1],
];

async function lookBehind(queue: MemoryQueue, prefix: string) {
  const path = queue.add(prefix);
  queue.add();
  const { czxid } = (await queue.session.exists(path))!;
  const own = { ...parseEntryName(path.split('/')[2]!)!, path, czxid };
  const waitsFor = prefix === 'read-' ? (other: string) => other !== prefix : undefined;
  const ahead = (await new EntriesAhead(queue.session, QUEUE_PATH, own, waitsFor).read())!;
  return { ...ahead, blocker: ahead.blocker && `${QUEUE_PATH}/${ahead.blocker.name}` };
}

it.each(['lock-', 'read-'])(
  'an entry "%s" finds the first and the nearest blocker, on whichever page',
  { tags: 'slow' },
  async (own) => {
    for (const runs of RUNS.flatMap((a) => RUNS.flatMap((b) => RUNS.map((c) => [a, b, c])))) {
      const queue = new MemoryQueue();
      for (const [prefix, count] of runs) for (let at = 0; at < count; at += 1) queue.add(prefix);
      for (const path of queue.paths) if (path.includes('gone-')) queue.delete(path);
      const earlier = queue.paths;

      const { first } = await readFront(queue.session, QUEUE_PATH, {});
      const { blocker, isNext, isSecond } = await lookBehind(queue, own);

      const scene = runs.join(' ');
      expect(first && `${QUEUE_PATH}/${first.name}`, scene).toBe(earlier[0]);
      const nearest = earlier.findLast((path) => own === 'lock-' || !path.includes('read-'));
      expect(blocker, scene).toBe(nearest);
      if (isNext) expect(blocker, scene).toBe(earlier.at(-1));
      if (isSecond) expect([blocker], scene).toEqual(earlier);
    }
  },
);

it('other children among the entries do not hide the predecessor in a long queue', async () => {
  const queue = new MemoryQueue();
  const earlier = Array.from({ length: 1_100 }, () => queue.add());
  queue.put(`${earlier.at(-10)}.note`, 0n);
  expect((await lookBehind(queue, 'lock-')).blocker).toBe(earlier.at(-1));
});

it.each(['lock-', 'read-'])('a long queue of entries "%s" is read with a few short pages', async (prefix) => {
  const queue = new MemoryQueue();
  for (let count = 0; count < 500; count += 1) queue.add(prefix);
  const list = vi.spyOn(queue.session, 'listChildren');
  await readFront(queue.session, QUEUE_PATH, {});
  await lookBehind(queue, prefix);
  const listed = list.mock.settledResults.flatMap((page) => (page.type === 'fulfilled' ? page.value.children : []));
  expect(listed.length).toBeLessThan(250);
});
