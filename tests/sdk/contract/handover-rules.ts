/**
 * Whatever hands work on waits for the writes that its client made before. Whoever receives the
 * work waits until its watches show them.
 */
import type { NodeClientOptions } from '@zkl/client-sdk';
import { expect } from 'vitest';
import { eventually, NEVER_MS } from '../../support/until.ts';
import { hasStreams, type Fixture } from './fixture.ts';
import { outcomeOf, type Run } from './rules.ts';

/** One way in which a recipe passes work from one client to another. */
export interface Handover {
  /** Hands the work on when its function has returned. */
  readonly give: Run;
  /** Calls its function when it has the work. */
  readonly receive: Run;
  /** The scenes that apply. Default: all. */
  readonly scenes?: readonly Scene[];
}

/** Whose connection is delayed. A late receiver asks for the work after it was handed on. */
export const SCENES = ['giver', 'waiting receiver', 'late receiver'] as const;
type Scene = (typeof SCENES)[number];

/** In the order in which {@link connect} opens them. */
export const CONNECTIONS = ['data', 'sessions'] as const;
type Connection = (typeof CONNECTIONS)[number];

/** More than any recipe needs to start waiting, or to hand work on. */
const ROUND_TRIPS = 30;

/** Creates a client, of which `calls` uses the given connection, and `stall` delays it. */
export async function connect(fixture: Fixture, connection: Connection, options: Partial<NodeClientOptions> = {}) {
  const proxy = await fixture.proxy();
  const client = fixture.client({ endpoints: [proxy.address], attemptTimeoutMs: NEVER_MS, ...options });
  await client.put('/value', 'old');
  const session = await client.session();
  await session.put('/value', 'old');
  const stall = (what?: 'requests'): (() => void) => {
    const resume = proxy.stall(CONNECTIONS.indexOf(connection), what);
    fixture.add(resume);
    return resume;
  };
  return { client, calls: connection === 'data' ? client : session, stall, proxy };
}

/**
 * Lets other clients get as far as they can. No event shows that a client waits, and unlike a
 * sleep, round trips to the same server take longer on a busy machine.
 */
export async function letOthersProceed(fixture: Fixture): Promise<void> {
  await using client = fixture.client();
  for (let trip = 0; trip < ROUND_TRIPS; trip++) await client.put('/unrelated', '');
}

/** The giver does not await its last write. That write or its event is delayed. */
export async function checkHandover(
  fixture: Fixture,
  { give, receive }: Handover,
  scene: Scene,
  connection: Connection,
): Promise<void> {
  const [giver, receiver] = await Promise.all([connect(fixture, connection), connect(fixture, connection)]);
  const mirror = await receiver.calls.mirror('/value');
  const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  fixture.add(finished.resolve);
  let written: Promise<unknown> | undefined;
  const given = outcomeOf(
    give(giver.client, async () => {
      started.resolve();
      await finished.promise;
      written = outcomeOf(giver.calls.set('/value', 'new'));
    }),
  );
  await eventually('the giver', started.promise);

  let seen: unknown;
  const look = async (): Promise<void> => {
    seen ??= { watched: mirror.get('/value')?.text(), read: (await receiver.calls.get('/value')).text() };
  };
  const ask = () => outcomeOf(receive(receiver.client, look));
  const received = scene === 'late receiver' ? given.then(ask) : ask();
  if (scene !== 'late receiver') await letOthersProceed(fixture);
  const resume = (scene === 'giver' ? giver : receiver).stall();
  finished.resolve();
  await letOthersProceed(fixture);
  resume();

  expect(await eventually('the handover', Promise.all([given, received]))).toEqual(['resolved', 'resolved']);
  expect(await written).toBe('resolved');
  // Without streams, a receiver does not wait for its watches, and has to read.
  expect(seen).toMatchObject(hasStreams(fixture.transport) ? { watched: 'new', read: 'new' } : { read: 'new' });
  expect(fixture.lines.map(({ event }) => event)).not.toContain('handover_timed_out');
}
