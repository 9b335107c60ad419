import type { Mirror } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import type { Events } from '../../shared/drive-event-loop.ts';
import { run, UNCHECKED, type ScenarioContext } from './final-scenario.ts';
import type { RollbackSettings } from '../settings.ts';

const PATH = '/rollback';
const LOCK = '/rollback-lock';
/** Long enough for the session to survive the scenario, unless a server rejects it. */
const SESSION_MS = 40_000;
/** More writes than follow the rollback, so that an epoch that is used twice stays shorter. */
const LOST_WRITES = 20;
const NOTICE_MS = 8_000;

/**
 * Ends a run by replacing all data directories with older copies. A client has taken a lock and
 * mirrored a value since the copy. It must lose both, and then be able to work again.
 *
 * No rollback may be reported to a client that has not seen a lost write.
 */
export function* rollBack(scenario: ScenarioContext, { isCold, downMs, idleMs }: RollbackSettings): Events {
  const { servers } = scenario;
  for (const server of servers) server.operatorError = UNCHECKED;
  const holder = scenario.makeClient(0);
  const session = yield* run(scenario, holder, () => holder.client.session({ timeoutMs: SESSION_MS }));
  yield* run(scenario, holder, () => holder.client.create(PATH, 'kept').catch(() => holder.client.get(PATH)));
  const mirror = yield* run(scenario, holder, () => holder.client.mirror(PATH));

  if (isCold) for (const server of servers) server.kill();
  const copies = servers.map(({ disk }) => disk.device.fork());
  for (const server of servers) server.start();
  for (let made = 0; made < LOST_WRITES; made++) yield* run(scenario, holder, () => holder.client.set(PATH, 'lost'));
  yield* run(scenario, holder, () => new Lock(session, LOCK).acquire());
  yield* scenario.runUntil(() => textOf(mirror) === 'lost', 'a mirror misses a write');

  for (const [at, server] of servers.entries()) {
    server.kill();
    server.disk.replace(copies[at]!);
  }
  yield* scenario.runFor(downMs);
  for (const server of servers) server.start();
  yield* scenario.runFor(idleMs);
  const rival = scenario.makeClient(1);
  const rivalSession = yield* run(scenario, rival, () => rival.client.session({ timeoutMs: SESSION_MS }));
  yield* run(scenario, rival, () => new Lock(rivalSession, LOCK).acquire());
  scenario.count('rolled back');

  const isNoticed = (): boolean => holder.isSessionOver(session) && textOf(mirror) === 'kept';
  for (let waitedMs = 0; waitedMs < NOTICE_MS && !isNoticed(); waitedMs += 100) yield* scenario.runFor(100);
  if (!isNoticed()) {
    const what = holder.isSessionOver(session) ? 'mirrors a lost value' : `holds ${LOCK}, and so does ${rival.name}`;
    return scenario.violate('rollback-is-noticed', `${holder.name} ${what}`);
  }
  const next = yield* run(scenario, holder, () => holder.client.session({ timeoutMs: SESSION_MS }));
  yield* run(scenario, holder, () => next.set(PATH, 'later'));
  yield* scenario.runUntil(() => textOf(mirror) === 'later', 'a mirror misses a write after a rollback');
  if (holder.isSessionOver(next)) scenario.violate('no-false-rollback', `${holder.name} has lost its new session`);
}

function textOf(mirror: Mirror): string | undefined {
  return mirror.get(PATH)?.text();
}
