import { describe, expect, it } from 'vitest';
import type { Disk } from '../disk/disk.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { Notes } from './metadata-entries-file.ts';

async function opened(disk: Disk): Promise<Notes> {
  const notes = new Notes(disk, 'data');
  expect(await notes.open()).toBeUndefined();
  return notes;
}

describe('Notes', () => {
  it('persists the entries that are set, and removes those set to undefined', async () => {
    const disk = new MemoryDisk().attach();
    await disk.makeFolder('data');
    const notes = await opened(disk);
    await notes.change({ history: '9f0c', members: '1,2,3' });
    await notes.change({ history: undefined, candidate: '41aa with spaces' });
    const again = await opened(disk);
    expect([...again.all]).toEqual([
      ['members', '1,2,3'],
      ['candidate', '41aa with spaces'],
    ]);
    await again.change({ members: undefined, candidate: undefined });
    expect((await opened(disk)).all.size).toBe(0);
  });

  it('treats a damaged file as missing, and returns a warning', async () => {
    const disk = new MemoryDisk().attach();
    await disk.makeFolder('data');
    await (await opened(disk)).change({ history: '9f0c' });
    const file = await disk.open('data/history', 'durable');
    await file.write(Buffer.from('X'), 14);
    const notes = new Notes(disk, 'data');
    expect(await notes.open()).toContain('unreadable');
    expect(notes.all.size).toBe(0);
  });

  it('rejects a value with a line break, which could not be read back', async () => {
    const disk = new MemoryDisk().attach();
    await disk.makeFolder('data');
    const notes = await opened(disk);
    await expect(notes.change({ history: 'two\nlines' })).rejects.toThrow('contains a line break');
    await expect(notes.change({ 'two words': 'a' })).rejects.toThrow(RangeError);
    await expect(notes.change({ history: 1 as never })).rejects.toThrow(RangeError);
    expect(notes.all.size).toBe(0);
  });
});
