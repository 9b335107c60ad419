import { getDefaultHighWaterMark, setDefaultHighWaterMark } from 'node:stream';
import type { Transport } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { createClient, type Client } from '@zkl/client-sdk';
import { drawWorldBounds, Random } from '@zkl/simulator';
import { afterEach, describe, expect, inject, it } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { startServer } from '../support/cluster.js';
import { until } from '../support/until.js';
import { StreamClient } from './stream-client.js';

const WRITES = 150;
const SEEDS = Array.from({ length: 8 }, (_, index) => Number(process.env['ZKL_BOUNDS_SEED'] ?? 1) + index);

const usual = getDefaultHighWaterMark(false);
afterEach(() => setDefaultHighWaterMark(false, usual));

/** A client's HTTP/2 connection with a flow-control window of its own. */
function connectWithWindow(cleanup: Cleanup, baseUrl: string, initialWindowSize: number): Transport {
  const sessionManager = new Http2SessionManager(baseUrl, {}, { settings: { initialWindowSize } });
  cleanup.add(() => sessionManager.abort());
  return createGrpcTransport({ baseUrl, sessionManager });
}

/** The zxids of what a stream was told, of each change one. */
function toldTo({ batches }: StreamClient): bigint[] {
  return batches.flatMap(({ zxid, events }) => events.map(() => zxid));
}

/** Writes of all sizes, at once, and a read of each. */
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

describe('with every queue as small as the seed has it, real streams lose nothing and stand still for nobody', () => {
  it.each(inject('isShortRun') ? SEEDS.slice(0, 2) : SEEDS)('seed %i', async (seed) => {
    await using cleanup = new Cleanup();
    const random = new Random(seed);
    const { server: bounds, writesInFlightMax, readsInFlightMax } = drawWorldBounds(seed);
    // That of all sockets and streams made from now on, on both sides.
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
    // One of them stands still meanwhile, and goes on.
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
    // Somebody who was away all the time, and a consumer that is slow.
    const late: bigint[] = [];
    for await (const { zxid } of client.watch('/all', { scope: 'subtree', data: true, from, bufferMax: 3 })) {
      late.push(zxid);
      if (late.length === WRITES) break;
    }
    expect(late).toEqual(written);
    await using mirror = await client.mirror('/all');
    expect(mirror.size).toBe(WRITES + 1);
  });
});
