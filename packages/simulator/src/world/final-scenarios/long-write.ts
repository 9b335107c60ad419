import type { Events } from '../../shared/drive-event-loop.ts';
import { run, type ScenarioContext } from './final-scenario.ts';
import type { WorldServer } from '../server.ts';

/** With each of the small budgets, deleting this many znodes is a long write. */
const ZNODES = 40;
/** A server waits no longer for slower peers, however long its own pause was. */
const PAUSE_MS_MAX = 2_000;
/** The time for an election, once the leader has timed out. */
const ELECTION_MS = 700;

/**
 * A final scenario in which one write blocks every server for longer than the election timeout, and
 * some for twice as long as others. That must cause no election. A leader that freezes afterwards
 * must be replaced, at most as much later as the write has taken.
 */
export function* pauseTogether(scenario: ScenarioContext): Events {
  const { servers, settings, random } = scenario;
  const leaderOf = (): WorldServer | undefined => servers.find(({ isLeading, isPaused }) => !isPaused && isLeading);
  const worker = scenario.makeClient();
  const { client } = worker;
  for (let index = 1; index < ZNODES; index++)
    yield* run(scenario, worker, () => client.put(`/long-write/${index}`, ''));
  yield* scenario.runUntil(() => servers.every(({ isHealthy }) => isHealthy), 'the servers are not healthy');
  const leader = leaderOf();
  if (leader === undefined) return;
  const { epoch } = leader.status!;

  const fastestMs = Math.min(PAUSE_MS_MAX, random.between(1, 3) * settings.electionTimeoutMs + 100);
  for (const server of servers) server.deleteMs = (random.pick([1, 2]) * fastestMs) / ZNODES;
  // The client does not wait for the response, which may take longer than its calls may.
  worker.process.soon(() => void client.deleteRecursive('/long-write').catch(() => undefined));
  const isDone = ({ run: process }: WorldServer): boolean =>
    process?.state?.childCount('/long-write') === 0 && !process.process.isWorking;
  yield* scenario.runUntil(() => servers.every(isDone), 'the long write is not applied');
  for (const server of servers) server.deleteMs = 0;
  const waitMs = random.pick([50, 2 * fastestMs]);
  yield* scenario.runFor(waitMs);
  if (servers.some(({ status }) => status?.epoch !== epoch || !status.serving))
    return scenario.violate('long-write-elects-nobody', `a write of ${fastestMs} ms or more has ended a server's term`);

  leader.pause();
  const limitMs = Math.max(0, 2 * fastestMs - waitMs) + 1.2 * settings.electionTimeoutMs + ELECTION_MS;
  yield* scenario.runFor(Math.ceil(limitMs));
  if (leaderOf() === undefined)
    scenario.violate('frozen-leader-is-replaced', `there is no leader ${limitMs} ms after the last one froze`);
  leader.resume();
  scenario.count('long write');
}
