import { afterEach, expect, it, vi } from 'vitest';
import type { ControlMessage } from './messages/control-codec.ts';
import { PeerHandlers } from './session/peer-handlers.ts';
import { PeerQueries, QUERY_TIMEOUT_MS } from './peer-queries.ts';

afterEach(() => vi.useRealTimers());

function setUp() {
  vi.useFakeTimers();
  const handlers = new PeerHandlers();
  const sent: ControlMessage[] = [];
  const transport = {
    on: handlers.on.bind(handlers),
    sendControl: (_to: number, message: ControlMessage) => void sent.push(message),
  };
  return { handlers, sent, queries: new PeerQueries(transport, () => ({ sessions: [], waits: [] })) };
}

it('accepts a response only from the peer that was asked', async () => {
  const { handlers, sent, queries } = setUp();
  const responses = [2, 3].map((to) => queries.send(to, { report: true }, 300));
  for (const query of [...sent]) handlers.dispatchControl(1, query);
  for (const response of sent.slice(2)) handlers.dispatchControl(2, response);
  vi.advanceTimersByTime(300);
  expect(await Promise.all(responses)).toMatchObject([{ sessions: [] }, undefined]);
});

it('stops sending to a peer that has not responded to 16 queries, until they time out', async () => {
  const { sent, queries } = setUp();
  for (let count = 0; count < 20; count++) {
    const response = queries.send(2, {}, 10);
    vi.advanceTimersByTime(10);
    expect(await response).toBeUndefined();
  }
  expect(sent).toHaveLength(16);
  vi.advanceTimersByTime(QUERY_TIMEOUT_MS);
  void queries.send(2, {}, 10);
  expect(sent).toHaveLength(17);
});
