import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Page } from './backup-pages.ts';
import { BackupSender } from './backup-sender.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function start(ready: () => Promise<unknown> = () => Promise.resolve()) {
  const pages = { made: 0, closed: 0 };
  async function* pagesOf() {
    try {
      for (await ready(); ;) yield { data: Uint8Array.of(++pages.made) };
    } finally {
      pages.closed += 1;
    }
  }
  const sender = new BackupSender(pagesOf, { info: vi.fn(), warn: vi.fn() });
  return { sender, pages, id: sender.begin(false, 'ops') as string };
}

it('keeps the place of a slow reader, and gives that of a silent one to the next', async () => {
  const { sender, pages, id } = start();
  for (let offset = 0; offset < 100; offset++) {
    await sender.page(id, offset);
    await vi.advanceTimersByTimeAsync(4_000);
    expect(sender.begin(false, 'ops')).toMatchObject({ code: 'THROTTLED' });
  }
  await vi.advanceTimersByTimeAsync(1_000);
  expect(sender.begin(false, 'ops')).toBeTypeOf('string');
  expect(await sender.page(id, 100)).toMatchObject({ code: 'NOT_SYNCED' });
  expect([pages, sender.sentAtMs]).toEqual([{ made: 100, closed: 1 }, 0]);
});

it('frees what a silent reader holds, though nobody else asks', async () => {
  const { sender, pages, id } = start();
  await sender.page(id, 0);
  await vi.advanceTimersByTimeAsync(300_000);
  expect(pages).toEqual({ made: 1, closed: 1 });
});

it('answers without bytes while a snapshot is taken, and hands out each page once', async () => {
  const { sender, id } = start(() => new Promise((resolve) => setTimeout(resolve, 20_000)));
  const asked = [sender.page(id, 0), sender.page(id, 0)];
  await vi.advanceTimersByTimeAsync(20_000);
  expect(await Promise.all(asked)).toMatchObject([{ data: new Uint8Array() }, { code: 'BAD_ARGUMENTS' }]);
  expect(await sender.page(id, 0)).toEqual({ data: Uint8Array.of(1) });
  expect(await sender.page(id, 0)).toMatchObject({ code: 'BAD_ARGUMENTS' });
});

it.each([
  [false, 30],
  [true, 130],
])('gives up when its disk hangs (fresh: %s), after %i s for 100 MB', async (isFresh, seconds) => {
  const { sender, id: unused } = start(() => new Promise(() => undefined));
  sender.cancel(unused);
  const id = sender.begin(isFresh, 'ops', 100e6) as string;
  const ask = async () => (await Promise.all([sender.page(id, 0), vi.advanceTimersByTimeAsync(250)]))[0];
  for (let asked = 0; asked < 4 * seconds; asked++) expect(await ask()).toEqual({ data: new Uint8Array() });
  expect(await ask()).toMatchObject({ code: 'NOT_SYNCED' });
  expect(sender.begin(false, 'ops')).toBeTypeOf('string');
});

it('tells the reader of a failure, and is free for the next', async () => {
  const { sender, id } = start(() => Promise.reject(new Error('the snapshot is damaged')));
  expect(await sender.page(id, 0)).toMatchObject({ message: 'The backup cannot continue: the snapshot is damaged.' });
  expect(sender.begin(true, 'ops')).toBeTypeOf('string');
});

it('is free for the next after the last page, and leaves no timer that would abort it', async () => {
  const last = { data: Uint8Array.of(1), end: { head: { zxid: { epoch: 1, counter: 1 } } } } as unknown as Page;
  async function* pagesOf() {
    yield await Promise.resolve(last);
  }
  const sender = new BackupSender(pagesOf, { info: vi.fn(), warn: vi.fn() });
  for (let round = 0; round < 2; round++) {
    const id = sender.begin(false, 'ops') as string;
    await vi.advanceTimersByTimeAsync(299_999);
    expect([await sender.page(id, 0), sender.sentAtMs]).toEqual([last, Date.now()]);
    await vi.advanceTimersByTimeAsync(1_000);
  }
});

it('is cancelled only with its own id, also while a page is awaited', async () => {
  const { sender, id } = start();
  sender.cancel('another');
  expect(await sender.page(id, 0)).toEqual({ data: Uint8Array.of(1) });
  const asked = sender.page(id, 1);
  sender.cancel(id);
  expect(await asked).toMatchObject({ code: 'NOT_SYNCED' });
});
