import {
  createClient,
  leaderTerms,
  Lock,
  PersistentEphemeral,
  schedule,
  withLock,
  type ClientLogFields,
} from '@zkl/client-sdk';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { failure } from '../support.ts';

const cleanup = new Cleanup();
const endpoints = [(await startServer(cleanup)).baseUrl];
afterAll(() => cleanup[Symbol.asyncDispose]());

interface Queue {
  readonly inFlight: Iterable<{ readonly isWrite: boolean; inFlight: boolean }>;
}
interface Pipeline {
  onReplies(replies: unknown): void;
  readonly exclusions: { nextToSend(queue: Queue): unknown };
}

/** Corrupts the next write, which the client finds in the callback of its socket. */
function corruptNextWrite(client: object): void {
  const { pipeline } = (Reflect.get(client, Symbol.for('zkl.internals')) as { caller: { pipeline: Pipeline } }).caller;
  const nextToSend = vi.spyOn(pipeline.exclusions, 'nextToSend');
  const onReplies = pipeline.onReplies.bind(pipeline);
  pipeline.onReplies = (replies) => {
    for (const operation of nextToSend.mock.lastCall?.[0].inFlight ?? []) operation.inFlight = !operation.isWrite;
    onReplies(replies);
  };
}

// Vitest fails the run after an uncaught exception or an unhandled rejection.
it('a failed assertion ends all that its client does, and nothing else', async () => {
  const onFailed = vi.fn();
  vi.stubGlobal(Symbol.for('zkl.onFailedAssertion'), onFailed);
  onTestFinished(() => void vi.unstubAllGlobals());
  const events: string[] = [];
  const log = ({ event }: ClientLogFields): void => void events.push(event);
  const options = { endpoints, timeoutMs: PATIENCE_MS, sessionTimeoutMs: 60_000 };
  await using other = createClient(options);
  const client = createClient({ ...options, logger: { info: log, warn: log } });
  const session = await client.session();
  const handle = await new Lock(session, '/handle').acquire();
  const signals = [session.signal, handle.signal];
  const untilAborted = (signal: AbortSignal): Promise<void> => {
    signals.push(signal);
    return new Promise((resolve) => signal.addEventListener('abort', () => resolve()));
  };
  const holding = failure(withLock(client, '/function', ({ signal }) => untilAborted(signal)));
  const lead = async (): Promise<void> => {
    for await (const { signal } of leaderTerms(client, '/leader')) await untilAborted(signal);
  };
  const leading = failure(lead());
  const announcement = new PersistentEphemeral(client, '/announced');
  await announcement.ready;
  await schedule(client, 'yearly', { cron: '0 0 1 1 *' }, () => undefined).ready;
  const waiting = failure(withLock(client, '/handle', () => undefined));
  const watching = failure(client.watch('/unchanged').forEach(() => undefined));
  await until(async () => signals.length === 4 && (await client.exists('/handle'))?.numChildren === 2);

  corruptNextWrite(client);
  const message = expect.stringContaining('assertion failed: a reply goes to an operation in flight') as unknown;
  expect(await failure(client.put('/sent', 'x'))).toMatchObject({ code: 'CLIENT_CLOSED', message, outcome: 'unknown' });
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, true, true]);
  expect(await holding).toMatchObject({ code: 'LOCK_LOST', cause: { message } });
  const later = [client.get('/'), session.get('/'), client.session(), client.cluster.members()];
  const errors = [leading, waiting, watching, ...[...later, withLock(client, '/later', () => undefined)].map(failure)];
  for (const error of await Promise.all(errors))
    expect(error).toMatchObject({ code: 'CLIENT_CLOSED', message, retryable: false });
  await Promise.all([announcement.close(), handle.release(), client.close()]);
  expect(events.filter((event) => event === 'client_failed')).toHaveLength(1);
  expect(onFailed).toHaveBeenCalledOnce();
  // A holder may still be working, so its lock is left to expire.
  expect(await other.exists('/function')).toMatchObject({ numChildren: 1 });
});
