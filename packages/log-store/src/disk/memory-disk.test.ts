/** The crash tests and the simulator find only the bugs whose faults this disk produces. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { OpenMode } from './disk.ts';
import { MemoryDisk } from './memory-disk.ts';
import type { CrashFate } from './memory-file.ts';

/** In these tests a letter stands for half a sector of that byte, and `_` for zeros. */
const UNIT = 256;
const bytesOf = (text: string): Uint8Array =>
  new TextEncoder().encode(text.replace(/./g, (letter) => letter.repeat(UNIT)));

function textOf(device: MemoryDisk, path = '/d/f'): string {
  return Buffer.from(device.contents(path))
    .toString()
    .replace(/(.)\1{255}/g, '$1')
    .replaceAll('\0', '_');
}

/** A random source that returns these values, and then repeats the last. */
function draws(...values: number[]): () => number {
  return () => (values.length > 1 ? values.shift()! : values[0]!);
}

function afterCrash(device: MemoryDisk, ...values: number[]): MemoryDisk {
  const copy = device.fork({});
  copy.crash(draws(...values));
  return copy;
}

const [LOSE_ALL, KEEP_DATA] = [0, 0.4];

async function setUp(mode: OpenMode, text = 'oooo') {
  const control: { fault?: string | undefined; isStalled?: boolean } = {};
  const device = new MemoryDisk({
    fault: () => control.fault,
    schedule: (_, run) => (control.isStalled === true ? undefined : queueMicrotask(run)),
  });
  device.plant('/d/f', bytesOf(text));
  const disk = device.attach();
  return { device, disk, control, file: await disk.open('/d/f', mode) };
}

describe('a power failure', () => {
  it.each([
    [[0.1], 'oooo'],
    [[0.4], 'oabcd'],
    [[0.6, 0.5], 'oabo'],
    [[0.9, 0, 0.9, 0], 'oaood'],
    [[0.9, 0.9, 0, 0.9], 'oobc'],
  ])('with the random values %j leaves %s of a write in progress', async (values, text) => {
    const { device, file } = await setUp('durable');
    void file.write(bytesOf('abcd'), UNIT);
    device.crash(draws(0, ...values));
    await nextTurn();
    expect([textOf(device), textOf(afterCrash(device, KEEP_DATA))]).toEqual([text, text]);
  });

  it.each<[CrashFate, string, string]>([
    [{ keepsUnsynced: false }, 'oooo', 'oo'],
    [{ keepsUnsynced: true }, 'xabcyz', 'gh'],
    [{ keepsUnsynced: false, under: { kind: 'bytes', count: UNIT } }, 'oaoo', 'oo'],
    [{ keepsUnsynced: true, under: { kind: 'bytes', count: UNIT } }, 'xa__yz', 'gh'],
    [{ keepsUnsynced: false, under: { kind: 'sectors', missing: 0 } }, 'oobc', 'oo'],
    [{ keepsUnsynced: false, under: { kind: 'bytes', count: UNIT }, tearsAll: true }, 'oaoo', 'go'],
  ])('with the fate %j leaves %s, and %s in another file', async (fate, ...texts) => {
    const { device, disk, control, file } = await setUp('create');
    device.plant('/d/g', bytesOf('oo'));
    const other = await disk.open('/d/g', 'durable');
    await disk.open('/d/new', 'create');
    await file.write(bytesOf('x'), 0);
    control.isStalled = true;
    void file.write(bytesOf('abc'), UNIT);
    void other.write(bytesOf('gh'), 0);
    control.isStalled = false;
    await file.write(bytesOf('yz'), 4 * UNIT);
    device.crashAt('/d/f', fate);
    for (const found of [device, afterCrash(device, 0.9, KEEP_DATA)]) {
      expect([textOf(found), textOf(found, '/d/g')]).toEqual(texts);
      expect(found.files.includes('/d/new')).toBe(fate.keepsUnsynced);
    }
  });

  it('may undo writes and truncations until they are synced', async () => {
    const { device, file } = await setUp('create');
    await file.write(bytesOf('a'), UNIT);
    await file.truncate(5 * UNIT);
    expect(textOf(device)).toBe('_a___');
    expect(textOf(afterCrash(device, LOSE_ALL))).toBe('oooo');
    expect(textOf(afterCrash(device, KEEP_DATA))).toBe('_a___');
    await file.sync();
    expect(textOf(afterCrash(device, LOSE_ALL))).toBe('_a___');
    expect(textOf(afterCrash(device, 0, KEEP_DATA, LOSE_ALL))).toBe('_a___');
  });

  it('never undoes a durable write', async () => {
    const { device, file } = await setUp('durable');
    for (const text of ['a', 'b']) await file.write(bytesOf(text), 0);
    expect(textOf(afterCrash(device, 0, KEEP_DATA, LOSE_ALL))).toBe('booo');
  });

  it('keeps a prefix of the directory changes that are not synced', async () => {
    const { device, disk } = await setUp('read');
    await disk.makeFolder('/other');
    await disk.rename('/d/f', '/d/g');
    await disk.remove('/d/g');
    await disk.syncFolder('/other');
    expect([0, 0.5, 0.9].map((value) => afterCrash(device, value).files)).toEqual([['/d/f'], ['/d/g'], []]);
    expect(afterCrash(afterCrash(device, LOSE_ALL), 0.9).files).toEqual(['/d/f']);
    await disk.syncFolder('/d');
    expect(afterCrash(device, LOSE_ALL).files).toEqual([]);
  });

  it('keeps what was planted, flipped, or written to a copy', async () => {
    const { device } = await setUp('read');
    const copy = device.fork();
    await (await copy.attach().open('/d/f', 'durable')).write(bytesOf('a'), 0);
    for (let at = 0; at < UNIT; at += 1) copy.flipBit('/d/f', at, 1);
    expect([textOf(device), textOf(afterCrash(copy, LOSE_ALL))]).toEqual(['oooo', 'cooo']);
    device.plant('/d/f', undefined);
    expect(afterCrash(device, LOSE_ALL).files).toEqual([]);
  });
});

it.each(['write', 'sync'])('the data of a failed %s is readable, but durable only if written again', async (kind) => {
  const { device, control, file } = await setUp('create', '');
  await file.sync();
  if (kind === 'sync') await file.write(bytesOf('b'), UNIT);
  control.fault = 'EIO';
  await expect(kind === 'sync' ? file.sync() : file.write(bytesOf('b'), UNIT)).rejects.toMatchObject({ code: 'EIO' });
  control.fault = undefined;
  await file.write(bytesOf('a'), 0);
  await file.write(bytesOf('c'), 2 * UNIT);
  await file.sync();
  device.kill();
  expect(textOf(device)).toBe('abc');
  expect([LOSE_ALL, KEEP_DATA].map((value) => textOf(afterCrash(device, value)))).toEqual(['a_c', 'abc']);
  await (await device.attach().open('/d/f', 'durable')).write(bytesOf('x'), UNIT);
  expect(textOf(afterCrash(device, KEEP_DATA))).toBe('axc');
});

it.each([
  [0.1, 'a'],
  [0.9, 'ab'],
])('a kill with the random value %d leaves %s in the page cache', async (value, text) => {
  const { device, file } = await setUp('create');
  await file.write(bytesOf('a'), 0);
  void file.write(bytesOf('b'), UNIT);
  device.kill(draws(value));
  device.kill();
  expect([textOf(device), textOf(afterCrash(device, KEEP_DATA))]).toEqual([text, text]);
  expect(textOf(afterCrash(device, LOSE_ALL))).toBe('oooo');
});

it.each<[string, (device: MemoryDisk) => void]>([
  ['kill', (device) => device.kill()],
  ['crash', (device) => device.crash(draws(LOSE_ALL))],
  ['crashAt', (device) => device.crashAt('/d/f', { keepsUnsynced: false })],
])('after %s, the operations of the process neither settle nor change anything', async (_, end) => {
  const { device, disk, file } = await setUp('durable');
  const earlier = disk.remove('/d/f');
  end(device);
  expect(await Promise.race([earlier, file.write(bytesOf('a'), 0), nextTurn('pending')])).toBe('pending');
  expect(textOf(afterCrash(device, KEEP_DATA))).toBe('oooo');
});

it('fills up to its capacity, and then still overwrites', async () => {
  const { device, file } = await setUp('durable');
  device.capacityBytes = 5 * UNIT;
  await expect(file.write(bytesOf('ab'), 4 * UNIT)).rejects.toMatchObject({ code: 'ENOSPC' });
  await file.write(bytesOf('a'), 4 * UNIT);
  device.capacityBytes = 0;
  await file.write(bytesOf('b'), 0);
  expect([textOf(device), device.usedBytes]).toEqual(['boooa', 5 * UNIT]);
});
