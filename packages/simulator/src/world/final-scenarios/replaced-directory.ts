import type { Events } from '../../shared/drive-event-loop.ts';
import { asClient, UNCHECKED, untilHighestLevel, write, type ScenarioContext } from './final-scenario.ts';
import type { WorldServer } from '../server.ts';

/**
 * A final scenario in which a replaced data directory must not hide an acknowledged write.
 *
 * 1. A server gets an empty disk, and counts again.
 * 2. A second server stops, and the other two commit a write.
 * 3. They stop too. The second server starts, and so does the first one with its old disk.
 * 4. These two are a majority that lacks the write, so they must elect no leader.
 * 5. The third server starts, and the old disk is repaired.
 */
export function* returnReplacedDirectory(scenario: ScenarioContext): Events {
  const { servers, settings, random } = scenario;
  const [replaced, behind, third] = random.shuffled([...servers]) as [WorldServer, WorldServer, WorldServer];
  const isRepaired = (): boolean => {
    replaced.checkHealth();
    return servers.every(({ isHealthy }) => isHealthy);
  };
  yield* untilHighestLevel(scenario);
  for (const server of servers) server.operatorError = UNCHECKED;
  replaced.kill();
  const old = replaced.disk.device.fork();
  replaced.loseDisk();
  yield* scenario.runFor(random.pick([0, 300, 2_000]));
  replaced.start();
  yield* scenario.runUntil(isRepaired, 'a server with a new disk does not count');
  behind.losePower();
  const zxid = yield* asClient(scenario, (client) => write(client, 1, 'acknowledged'));

  for (const server of [replaced, third]) server.losePower();
  replaced.disk.replace(old);
  for (const server of [replaced, behind]) server.start();
  yield* scenario.runFor(random.between(3_000, 4_000) + 3 * settings.electionTimeoutMs);
  const leader = servers.find(({ isLeading }) => isLeading);
  if (leader !== undefined) {
    const what = `server ${leader.id} leads without the write 0x${zxid.toString(16)}`;
    return scenario.violate('one-directory-per-id', `${what}, with the replaced directory of server ${replaced.id}`);
  }
  third.start();
  yield* scenario.runUntil(isRepaired, 'a replaced directory at its own address is not repaired');
  scenario.count('replaced directory returned');
}
