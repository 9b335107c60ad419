// Tests the warning through the whole coordination layer, with the real state machine.
import type { Command } from '@zkl/wire';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { silentLogger } from '../../base/logging/logger.ts';
import { TestCoordination } from '../../testing/test-coordination.ts';

let server: TestCoordination;
let lines: { path?: string; suppressed?: number; message: string | undefined }[];
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const paths = (): unknown[] => lines.map(({ path, suppressed }) => path ?? suppressed);
const set = (path: string, text: string): Command => ({
  kind: 'set',
  path,
  data: Buffer.from(text),
  expectedVersion: -1,
});

function emptyContainer(path: string, text?: string): void {
  server.apply({ kind: 'create', path, data: text === undefined ? null : Buffer.from(text), mode: 'container' });
  server.create(`${path}/child`);
  server.apply({ kind: 'delete', path: `${path}/child`, expectedVersion: -1 });
}

/** Applies a deletion that another leader has proposed. */
function reapAll(): void {
  server.apply({ kind: 'reap', nodes: server.replica.state.emptyContainers(1_000) });
  expect(server.replica.state.emptyContainers(1)).toEqual([]);
}

beforeEach(() => {
  vi.useFakeTimers();
  lines = [];
  const warn = (fields: object, message?: string): void => void lines.push({ ...fields, message });
  server = new TestCoordination({ logger: { ...silentLogger, warn }, timing: { emptyContainerMs: 100 } });
  server.isManual = true;
});
afterEach(() => void vi.useRealTimers());

it('names what is deleted when the proposal is applied, and never the value', async () => {
  server.become('leading').commit();
  for (const path of ['/created', '/kept', '/cleared']) emptyContainer(path, 'secret');
  emptyContainer('/set-late');
  await pass(1_000);
  expect([server.proposals.length, lines]).toEqual([1, []]);
  server.create('/kept/keep');
  server.apply(set('/cleared', ''));
  server.apply(set('/set-late', 'secret'));
  server.commit();
  expect(paths()).toEqual(['/created', '/set-late']);
  expect(lines[0]!.message).toMatch(/"\/created".*zkl level --now/);
  expect(JSON.stringify(lines)).not.toContain('secret');
});

it("is silent about locks, the recipes' values and TTL znodes", () => {
  server.become('leading').commit();
  emptyContainer('/lock');
  emptyContainer('/leader', 'election');
  emptyContainer('/runners', 'schedule');
  emptyContainer('/workers', '{"assignment":{}}');
  reapAll();
  const data = Buffer.from('lease');
  const { zxid: czxid } = server.apply({ kind: 'create', path: '/ttl', data, mode: 'ttl', ttlMs: 1 });
  server.timeMs += 1_000;
  expect(server.apply({ kind: 'reap', nodes: [{ path: '/ttl', czxid }] })).toMatchObject({ count: 1 });
  emptyContainer('/workers', '{"count":3}');
  reapAll();
  expect(paths()).toEqual(['/workers']);
});

it('names ten paths a minute, and counts the rest, also at a stop', async () => {
  server.become('leading').commit();
  const reapMany = (count: number): void => {
    for (let at = 0; at < count; at++) emptyContainer(`/${at}`, 'value');
    reapAll();
  };
  const named = Array.from({ length: 10 }, (_, at) => `/${at}`);
  reapMany(25);
  await pass(59_000);
  reapMany(2);
  expect(paths()).toEqual(named);
  await pass(1_000);
  reapMany(11);
  server.coordination.stop();
  expect(paths()).toEqual([...named, 17, ...named, 1]);
});

it("is logged by a leader, also for its predecessor, but not by a follower or in a restart's replay", () => {
  const reap = (path: string): void => {
    emptyContainer(path, 'value');
    reapAll();
  };
  server.become('leading');
  reap('/replayed');
  server.become('following');
  reap('/followed');
  server.become('looking').become('leading');
  reap('/inherited');
  server.become('looking');
  reap('/committed');
  expect(paths()).toEqual(['/inherited', '/committed']);
});
