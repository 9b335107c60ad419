import { describe, expect, it } from 'vitest';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { fillDirectory, storeOn } from '../testing/test-store.ts';

describe('the format version of a store without a meta file', () => {
  it('survives a restart, together with the metadata entries', async () => {
    const disk = new MemoryDisk();
    await fillDirectory(disk);
    const store = storeOn(disk);
    await store.open();
    await store.note({ history: '9f0c' });
    await store.raiseFormat(2);
    await expect(store.raiseFormat(99)).rejects.toMatchObject({ code: 'ARGUMENT_INVALID' });
    await store.close();
    const again = storeOn(disk);
    await again.open();
    expect([again.format, again.notes?.get('history')]).toEqual([2, '9f0c']);
    await again.close();
  });
});
