import { getDefaultHighWaterMark, setDefaultHighWaterMark } from 'node:stream';
import type { Transport } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { createClient, type Client } from '@zkl/client-sdk';
import { seedRange } from '@zkl/dev-tools/seeds';
import { drawWorldBounds, Random } from '@zkl/simulator';
import { afterEach, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { StreamClient } from '../stream-client.ts';

const WRITES = 150;

const usual = getDefaultHighWaterMark(false);
afterEach(() => setDefaultHighWaterMark(false, usual));

/** Opens an HTTP/2 client connection with the given flow-control window. */
function connectWithWindow(cleanup: Cleanup, baseUrl: string, initialWindowSize: number): Transport {
  const sessionManager = new Http2SessionManager(baseUrl, {}, { settings: { initialWindowSize } });
  cleanup.add(() => sessionManager.abort());
  return createGrpcTransport({ baseUrl, sessionManager });
}

/** Returns the zxid of each watch event that a stream received. */
function toldTo({ batches }: StreamClient): bigint[] {
  return batches.flatMap(({ zxid, events }) => events.map(() => zxid));
}

/**
 * Issues concurrent writes of various sizes, reads each value back, and returns the sorted zxids.
 */
async function writeAndRead(client: Client, random: Random): Promise<bigint[]> {
  const calls = Array.from({ length: WRITES }, async (_, i) => {
    const size = random.pick([0, 10, 700, 9_000]);
    const { zxid } = await client.create(`/all/${i}`, 'x'.repeat(size));
    const { data } = await client.get(`/all/${i}`);
    expect(data?.byteLength).toBe(size);
    return zxid;
  });
  return (await Promise.all(calls)).sort((a, b) => Number(a - b));
}

describe('real streams with small buffers whose sizes a seed selects', () => {
  it.each(seedRange(8))(
    'streams with small buffers lose no events, and a paused stream blocks no other (seed %i)',
    async (seed) => {
      await using cleanup = new Cleanup();
      const random = new Random(seed);
      const { server: bounds, writesInFlightMax, readsInFlightMax } = drawWorldBounds(seed);
      // Set the buffer size of all sockets and streams created from now on, in client and server.
      setDefaultHighWaterMark(false, random.pick([1, 1_000, 16_384, 4_194_304]));
      const { server } = await startServer(cleanup, { dependencies: { bounds } });
      const address = `127.0.0.1:${server.address.port}`;
      const baseUrl = `http://${address}`;
      const client = createClient({ endpoints: [address], writesInFlightMax, readsInFlightMax, timeoutMs: 40_000 });
      cleanup.add(() => client.close());
      const { zxid: from } = await client.create('/all');

      const listened: bigint[] = [];
      const listening = client.watch('/all', { scope: 'subtree', data: true });
      await listening.ready();
      void listening.forEach(({ zxid }) => void listened.push(zxid)).catch(() => undefined);
      const streams = await Promise.all([
        StreamClient.open(connectWithWindow(cleanup, baseUrl, random.pick([500, 65_535]))),
        StreamClient.open(createConnectTransport({ baseUrl, httpVersion: '2', useBinaryFormat: false })),
      ]);
      for (const stream of streams) {
        cleanup.add(() => stream.kill());
        stream.operate({ kind: 'watch', watch: { id: 1, path: '/all', scope: 'subtree', withData: true } });
      }
      for (const stream of streams) await stream.nextReplies(1);
      // One stream stops reading during the writes, and resumes afterwards.
      const [still] = streams;
      still.paused = true;
      const written = await writeAndRead(client, random);
      still.resume();

      await until('the listener to be told', () => listened.length >= WRITES);
      expect(listened).toEqual(written);
      for (const stream of streams) {
        await until('a stream to be told', () => toldTo(stream).length >= WRITES);
        expect(toldTo(stream)).toEqual(written);
      }
      // A watch that starts from before all the writes, with a buffer of only three events.
      const late: bigint[] = [];
      for await (const { zxid } of client.watch('/all', { scope: 'subtree', data: true, from, bufferMax: 3 })) {
        late.push(zxid);
        if (late.length === WRITES) break;
      }
      expect(late).toEqual(written);
      await using mirror = await client.mirror('/all');
      expect(mirror.size).toBe(WRITES + 1);
    },
  );
});
