import { describe, expect, it } from 'vitest';
import { MemoryHost, requests } from '../testing/index.ts';

/** Sends sets in one packet each, and records how many were submitted after each packet. */
async function sendOneByOne(count: number) {
  const host = new MemoryHost({ batchWritesMin: 4 });
  const { client, link } = await host.connect();
  await client.call(requests.create('/a'));
  host.commitsAtOnce = false;
  link.submitted = 0;
  const versions: Promise<number>[] = [];
  const submitted: number[] = [];
  while (versions.length < count) {
    versions.push(client.call(requests.setData('/a', 'x')).then(({ version }) => version));
    await host.settle();
    submitted.push(link.submitted);
  }
  return { host, link, versions, submitted };
}

describe('writes that arrive one by one', () => {
  it('are submitted in batches that grow with the writes in flight, up to a limit', async () => {
    const { submitted } = await sendOneByOne(12);
    expect(submitted).toEqual([1, 2, 2, 4, 4, 4, 4, 8, 8, 8, 8, 12]);
  });

  it('are submitted without further requests once earlier writes have replies', async () => {
    const { host, link, versions } = await sendOneByOne(6);
    expect(link.submitted).toBe(4);
    host.commit(2);
    await host.settle();
    expect(link.submitted).toBe(6);
    host.commit();
    expect(await Promise.all(versions)).toEqual([1, 2, 3, 4, 5, 6]);
  });
});
