import type { Events } from '../../shared/drive-event-loop.ts';
import { run, write, type ScenarioContext } from './final-scenario.ts';
import type { WorldServer } from '../server.ts';
import type { StaleWatchSettings } from '../stale-watch-settings.ts';

/** A client that only listens pings its server after 12 s, and waits 5 s for the response. */
const CLIENT_NOTICES_MS = 17_000;
/** The tolerance of this scenario's deadlines, for clock skew, late timers and message delays. */
const SLACK_MS = 600;
const STEP_MS = 20;

/**
 * Ends a run by cutting off the server of a mirror for longer than any fault lasts. After a bound,
 * the mirror must have the writes of the other servers or report that it is not current. It must
 * then become current by itself, on another server.
 *
 * The bound is two election timeouts and `leaderGraceMs`, or 17 s for a frozen server.
 */
export function* cutOffWatch(scenario: ScenarioContext, stale: StaleWatchSettings): Events {
  const { servers, settings, network } = scenario;
  // Let the servers drop the watches of the workload's clients. Those on a half-open connection
  // stay, because the simulated network has no TCP keepalive, so count only additional watches.
  yield* scenario.runFor(SLACK_MS);
  const watchesOn = ({ status }: WorldServer): number => status?.watches ?? 0;
  const leftOver = servers.map(watchesOn);
  const [watcher, writer] = [scenario.makeClient(0), scenario.makeClient(1)];
  const mirror = yield* run(scenario, watcher, () => watcher.client.mirror('/'));
  const isCurrent = (): boolean => watcher.onOwnClock(() => mirror.isCurrent);
  yield* scenario.runFor(stale.idleMs);
  const holders = (): WorldServer[] => servers.filter((server, at) => watchesOn(server) > leftOver[at]!);
  yield* scenario.runUntil(() => isCurrent() && holders().length === 1, 'a mirror settles on no server');
  const victim = holders()[0]!;

  const count = stale.fault === 'minority' ? Math.floor((servers.length - 1) / 2) : 1;
  const minority = [victim, ...servers.filter((server) => server !== victim)].slice(0, count);
  const isCut = (a: WorldServer, b: WorldServer): boolean =>
    stale.fault === 'split' ? a !== b : minority.includes(a) !== minority.includes(b);
  const links = servers.flatMap((a) => servers.filter((b) => isCut(a, b)).map((b) => [a.id, b.id] as const));
  if (stale.fault === 'paused') victim.pause();
  else network.cut(links, stale.isNoticed);
  scenario.count(`watch cut off: ${stale.fault}`);

  let zxid = stale.fault === 'split' ? undefined : 0n;
  const writeOnce = async (): Promise<void> => void (zxid = await write(writer, 1, 'after the fault'));
  if (zxid !== undefined) writer.process.soon(() => writer.background('a write', writeOnce));
  const readLocally = async (): Promise<void> => {
    for (; ; await watcher.sleep(100)) await watcher.client.get('/', { consistency: 'local' }).catch(() => undefined);
  };
  if (stale.readsLocally) watcher.process.soon(() => watcher.background('local reads', readLocally));

  // A leader can take two election timeouts to notice that it has lost its quorum.
  const noticeMs =
    stale.fault === 'paused' ? CLIENT_NOTICES_MS : 2 * settings.electionTimeoutMs + settings.leaderGraceMs;
  yield* scenario.runFor(noticeMs + SLACK_MS);
  yield* scenario.runUntil(() => zxid !== 0n, 'the majority accepts no write');
  const hasWrite = (): boolean => zxid !== undefined && mirror.zxid >= zxid;
  // A mirror that has just moved, or whose writer was answered first, needs a moment to catch up.
  for (let ms = 0, wrongMs = 0; ms < stale.observedMs + SLACK_MS; ms += STEP_MS) {
    wrongMs += isCurrent() && !hasWrite() ? STEP_MS : 0;
    if (wrongMs > (zxid === undefined ? 0 : SLACK_MS))
      return scenario.violate(
        'watch-is-current',
        `${watcher.name} calls its mirror current, although server ${victim.id} is ${stale.fault}`,
      );
    yield* scenario.runFor(STEP_MS);
  }
  if (zxid === undefined) network.heal(links);
  yield* scenario.runUntil(() => isCurrent() && (zxid === undefined || hasWrite()), 'a mirror does not move on');
}
