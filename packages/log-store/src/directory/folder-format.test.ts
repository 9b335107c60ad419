import { describe, expect, it } from 'vitest';
import { MemoryDisk } from '../disk/memory-disk.js';
import { fillFolder, storeOn } from '../test-folder.js';

describe('the format of a store that is in no data folder', () => {
  it('is kept as well, and with it what was noted', async () => {
    const disk = new MemoryDisk();
    await fillFolder(disk);
    const store = storeOn(disk);
    await store.open();
    await store.note({ history: '9f0c' });
    await store.raiseFormat(2);
    await store.close();
    const again = storeOn(disk);
    await again.open();
    expect([again.format, again.notes?.get('history')]).toEqual([2, '9f0c']);
    await again.close();
  });
});
