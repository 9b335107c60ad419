import type { Events } from '../../shared/drive-event-loop.ts';
import { asClient, UNCHECKED, write, type ScenarioContext } from './final-scenario.ts';
import type { WorldServer } from '../server.ts';

const VALUE = 'x'.repeat(500);
const SNAPSHOT_AFTER_MS = [200, 1_000] as const;
/**
 * Delays long enough for the two comparisons of state digests after which a diverged server
 * resyncs.
 */
const COMPARED_AFTER_MS = [4_000, 6_000] as const;

/**
 * A final scenario in which a wrong state and its copy must not outvote the right state.
 *
 * 1. One server is down, and another applies one write wrongly.
 * 2. The wrong server takes a snapshot and purges its log. A restart clears its log cache too.
 * 3. The third server returns, with its data directory or an empty one, and gets that snapshot.
 * 4. Some servers restart. The follower with the right state must keep its data throughout.
 */
export function* copyWrongState(scenario: ScenarioContext): Events {
  const { servers, settings, random } = scenario;
  const away = random.pick(servers);
  // Of two servers with equal logs, the one with the higher id is elected.
  const [right, leader] = servers.filter((server) => server !== away) as [WorldServer, WorldServer];
  for (const server of servers) server.operatorError = UNCHECKED;
  if (random.chance(0.5)) away.kill();
  else away.loseDisk();
  leader.diverge();
  yield* asClient(scenario, (client) => write(client, 1, VALUE));
  leader.diverge(false);
  const bytes = 2 * (settings.segmentBytes + settings.snapshotEveryBytes + settings.logRetainedBytes);
  yield* asClient(scenario, (client) => write(client, Math.ceil(bytes / VALUE.length), VALUE));
  yield* scenario.runFor(random.between(...SNAPSHOT_AFTER_MS));
  for (const server of [right, leader]) server.kill();
  for (const server of [right, leader]) server.start();
  yield* asClient(scenario, (client) => write(client, 1, VALUE));
  away.start();
  yield* scenario.runFor(random.between(...COMPARED_AFTER_MS));
  const [wrong, copied] = [leader, away].map(({ run }) => run?.state?.digest);
  // The wrong state is not copied if the right server was elected, or no snapshot was needed.
  if (copied !== wrong && right.damagedInRun === undefined) return;
  scenario.count('wrong state copied');
  for (let restarts = random.below(3); restarts > 0 && right.damagedInRun === undefined; restarts--) {
    const server = random.pick(servers);
    server.losePower();
    server.start();
    yield* scenario.runFor(random.between(...COMPARED_AFTER_MS));
  }
  if (right.damagedInRun === undefined) return;
  scenario.violate('right-state-is-kept', `server ${right.id} set its data aside for the state of server ${leader.id}`);
}
