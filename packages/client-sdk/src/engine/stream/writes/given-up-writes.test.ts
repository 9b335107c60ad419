// @module-tag stepped-clock
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { Client } from '../../../client/api/client.ts';
import { createClientOver } from '../../../client/create-client-over.ts';
import { isZklError, type ZklError } from '../../../base/api/zkl-error.ts';
import { StreamServer } from '../../../testing/fake-stream-server.ts';

/** For what is answered, not given up: as long as a slow machine needs. */
const PATIENT = { timeoutMs: 15_000 };

const clients: Client[] = [];

afterEach(async () => {
  for (const client of clients.splice(0)) await client.close();
});

/** A client before a server whose disk is full. */
function startFull() {
  const server = new StreamServer();
  server.fill();
  const client = createClientOver(server.open, { endpoints: ['127.0.0.1:1'], discover: false, ...PATIENT });
  clients.push(client);
  /** The client has been refused, and has come back: what was refused waits for a welcome. */
  const refused = () => vi.waitFor(() => expect(server.waiting.size).toBe(1), { timeout: 10_000, interval: 2 });
  return { server, client, refused };
}

async function failure(promise: Promise<unknown>): Promise<Pick<ZklError, 'code' | 'outcome'>> {
  const error: unknown = await promise.then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  if (!isZklError(error)) throw new Error('Expected a ZklError', { cause: error });
  const { code, outcome } = error;
  return { code, outcome };
}

/** A write that its caller aborts. */
function abortable(client: Client, path: string) {
  const controller = new AbortController();
  const failed = failure(client.delete(path, { signal: controller.signal }));
  return { abort: () => controller.abort(), failed };
}

describe('a write that is given up after every attempt was refused', () => {
  it('is not sent again after its deadline, although a later one has a number', async () => {
    const { server, client, refused } = startFull();
    const first = failure(client.delete('/first', { timeoutMs: 300 }));
    const second = client.delete('/second');
    await refused();
    expect(await first).toEqual({ code: 'DISK_FULL', outcome: 'rejected' });
    server.recover();
    await second;
    expect(server.applied).toEqual(['/second']);
  });

  it('is not sent again when hardly any time is left: it certainly was not applied', async () => {
    const { server, client, refused } = startFull();
    const failed = failure(client.delete('/late'));
    await refused();
    const now = performance.now.bind(performance);
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + PATIENT.timeoutMs - 10);
    server.recover();
    expect(await failed).toEqual({ code: 'DISK_FULL', outcome: 'rejected' });
    clock.mockRestore();
    await client.delete('/next');
    expect(server.applied).toEqual(['/next']);
  });

  it('is not sent again after an abort, although a later one has a number', async () => {
    const { server, client, refused } = startFull();
    const first = abortable(client, '/first');
    const second = client.delete('/second');
    await refused();
    first.abort();
    expect(await first.failed).toEqual({ code: 'ABORTED', outcome: 'rejected' });
    server.recover();
    await second;
    expect(server.applied).toEqual(['/second']);
  });

  it('is not sent again when reads stand between it and the later one, which is answered', async () => {
    const { server, client, refused } = startFull();
    const first = abortable(client, '/first');
    const reads = [client.exists('/between'), client.exists('/between')];
    const second = client.delete('/second');
    await refused();
    first.abort();
    expect(await first.failed).toEqual({ code: 'ABORTED', outcome: 'rejected' });
    server.recover();
    await Promise.all([...reads, second]);
    expect(server.applied).toEqual(['/second']);
  });

  it('was certainly not applied when it stands alone, and is never sent again', async () => {
    const { server, client, refused } = startFull();
    const only = abortable(client, '/only');
    await refused();
    only.abort();
    expect(await only.failed).toEqual({ code: 'ABORTED', outcome: 'rejected' });
    server.recover();
    await client.delete('/later');
    expect(server.applied).toEqual(['/later']);
  });

  it('was certainly not applied when those behind it were never sent, and is never sent again', async () => {
    const { server, client, refused } = startFull();
    const first = abortable(client, '/first');
    await refused();
    const reads = [client.exists('/between')];
    const later = client.delete('/later');
    first.abort();
    expect(await first.failed).toEqual({ code: 'ABORTED', outcome: 'rejected' });
    server.recover();
    await Promise.all([...reads, later]);
    expect(server.applied).toEqual(['/later']);
  });

  it('is never sent again once those behind it that have numbers are given up too, and reads among them are answered', async () => {
    const { server, client, refused } = startFull();
    const [first, read] = [abortable(client, '/first'), client.exists('/between')];
    const second = abortable(client, '/second');
    await refused();
    const later = client.delete('/later');
    first.abort();
    second.abort();
    expect(await first.failed).toEqual({ code: 'ABORTED', outcome: 'rejected' });
    // Its refusal was not awaited: the stream was left with the first one's.
    expect(await second.failed).toEqual({ code: 'ABORTED', outcome: 'unknown' });
    server.recover();
    await Promise.all([read, later]);
    expect(server.applied).toEqual(['/later']);
  });
});
