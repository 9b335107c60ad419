/** Watchers on the protocols other than the SDK's, which also only count their events. */
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { FRAME_HEAD_BYTES, FRAME_MESSAGE, FrameCutter, writeFrameHead } from '@zkl/wire';
import { connectRawClient, requests } from '@zkl/zookeeper/testing';
import type { Watcher } from '../fleet/fleet.ts';
import type { Run } from './scene.ts';

interface JsonResponse {
  readonly batch?: { readonly events?: readonly unknown[]; readonly snapshot?: unknown };
}

const LENGTH_BYTES = 4;
/** Longer than any scene, so that the session needs no pings. */
const ZOOKEEPER_TIMEOUT_MS = 120_000;

/** Watches a subtree with stats, by Connect's protocol in JSON. */
export async function watchInJson({ dial, cleanup }: Run, path: string): Promise<Watcher> {
  const watcher = { events: 0, isReset: false, hasEnded: false };
  const message = JSON.stringify({ path, scope: 'WATCH_SCOPE_SUBTREE', withStat: true });
  const body = Buffer.concat([new Uint8Array(FRAME_HEAD_BYTES), Buffer.from(message)]);
  writeFrameHead(body, FRAME_MESSAGE, body.length - FRAME_HEAD_BYTES);
  const headers = { 'content-type': 'application/connect+json' };
  const call = request({ createConnection: dial, method: 'POST', path: '/zkl.v1.WatchService/Watch', headers });
  cleanup.defer(() => call.destroy());
  const [response] = (await once(call.end(body), 'response')) as [IncomingMessage];
  if (response.statusCode !== 200) throw new Error(`the watch was refused with the status ${response.statusCode}`);
  const frames = new FrameCutter(2 ** 30);
  response.on('error', () => undefined).on('close', () => (watcher.hasEnded = true));
  response.on('data', (chunk: Buffer) => {
    for (frames.push(chunk); frames.next();) {
      const { batch } = JSON.parse(Buffer.from(frames.payload).toString()) as JsonResponse;
      watcher.events += batch?.events?.length ?? 0;
      watcher.isReset ||= batch?.snapshot !== undefined;
    }
  });
  // The first response confirms the watch.
  await once(response, 'data');
  return watcher;
}

/** Adds a persistent recursive watch. Every frame after its response is an event. */
export async function watchInZooKeeper({ dial, cleanup }: Run, path: string): Promise<Watcher> {
  const watcher = { events: 0, isReset: false, hasEnded: false };
  const socket = dial().on('close', () => (watcher.hasEnded = true));
  cleanup.defer(() => socket.destroy());
  const { client } = await connectRawClient(socket, { timeoutMs: ZOOKEEPER_TIMEOUT_MS });
  await client.call(requests.addWatch(path, true));
  let rest: Buffer = Buffer.alloc(0);
  socket.removeAllListeners('data').on('data', (chunk: Buffer) => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    let start = 0;
    while (start + LENGTH_BYTES <= bytes.length) {
      const end = start + LENGTH_BYTES + bytes.readInt32BE(start);
      if (end > bytes.length) break;
      watcher.events++;
      start = end;
    }
    rest = bytes.subarray(start);
  });
  return watcher;
}
