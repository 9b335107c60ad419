import type { Link } from '../../shared/faults.ts';
import type { Events } from '../../shared/drive-event-loop.ts';
import { asClient, UNCHECKED, write, type ScenarioContext } from './final-scenario.ts';
import type { WorldServer } from '../server.ts';

/** Enough for an empty server to start, be dialled, ask its peers again, and store the result. */
const MEETING_MS = 3_000;
/** Empty servers wait six election timeouts for an unreachable member, and then need to elect. */
const BOOTSTRAP_ELECTION_TIMEOUTS = 12;

/**
 * A final scenario in which empty servers that have met their cluster must not start a second one.
 * All servers begin with new disks.
 *
 * 1. All but one follower start, and find each other empty. The cluster is then cut in two. The
 *    side that is to lead runs with `initialClusterState: always`, and all others with `auto`.
 * 2. That follower starts, and reaches both sides. A bare majority commits a write, and the others
 *    stay empty.
 * 3. The follower loses its disk, and the rest of the majority stops or is cut off.
 * 4. The empty servers, which may have restarted, are now a majority. They must elect no leader,
 *    even if the follower runs with `always`, and so waits for nobody.
 * 5. The follower's disk is put back and the faults end. All servers must get the data.
 */
export function* loseDiskBesideEmptyServers(scenario: ScenarioContext): Events {
  const { servers, settings, network, random } = scenario;
  // Among empty servers, the highest id wins the election.
  const [follower, ...others] = random.shuffled(servers.slice(0, -1)) as [WorldServer, ...WorldServer[]];
  const empty = others.splice(0, (servers.length - 1) / 2);
  const away = [...others, servers.at(-1)!];
  for (const server of servers) {
    server.loseDisk();
    // Otherwise the follower, which has all reports first, would be the only candidate.
    server.operatorError = { ...UNCHECKED, isForced: away.includes(server) };
  }
  for (const server of [...away, ...empty]) server.start();
  yield* scenario.runFor(MEETING_MS + 4 * settings.electionTimeoutMs);
  network.cut(linksBetween(empty, away), true);
  follower.start();
  const zxid = yield* asClient(scenario, (client) => write(client, 1, 'acknowledged'));
  yield* scenario.runFor(MEETING_MS + 4 * settings.electionTimeoutMs + random.below(1_000));
  // The follower may have been elected after all, and have sent its data.
  if (empty.some(({ status }) => status?.lastLogged.epoch !== 0)) return;

  network.cut(linksBetween([follower], away), random.chance(0.5));
  if (random.chance(0.5)) for (const server of away) server.losePower();
  follower.losePower();
  const disk = follower.disk.device.fork();
  follower.loseDisk();
  follower.operatorError = { ...UNCHECKED, isForced: random.chance(0.75) };
  for (const server of empty) if (random.chance(0.25)) server.losePower();
  for (const server of random.shuffled([follower, ...empty])) {
    yield* scenario.runFor(random.pick([0, 300, 2_000]));
    server.start();
  }
  yield* scenario.runFor(random.between(2_000, 3_000) + BOOTSTRAP_ELECTION_TIMEOUTS * settings.electionTimeoutMs);
  const leader = [follower, ...empty].find(({ isLeading }) => isLeading);
  if (leader !== undefined)
    return scenario.violate('one-bootstrap', `server ${leader.id} leads without the write 0x${zxid.toString(16)}`);

  follower.losePower();
  follower.disk.replace(disk);
  for (const server of servers) server.operatorError = UNCHECKED;
  network.heal(linksBetween([follower, ...empty], away));
  for (const server of servers) server.start();
  yield* scenario.runUntil(() => servers.every(({ isHealthy }) => isHealthy), 'the empty servers get no data');
  scenario.count('disk lost beside empty servers');
}

function linksBetween(these: readonly WorldServer[], those: readonly WorldServer[]): Link[] {
  return these.flatMap(({ id: a }) =>
    those.flatMap(({ id: b }): Link[] => [
      [a, b],
      [b, a],
    ]),
  );
}
