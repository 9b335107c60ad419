import { isZklError } from '@zkl/client-sdk';
import type { Events } from '../../shared/drive-event-loop.ts';
import { asClient, untilHighestLevel, type ScenarioContext } from './final-scenario.ts';
import type { WorldServer } from '../server.ts';

/**
 * The bound, in session timeouts of time with a leader. The first term may count for nothing, and
 * each later one for less than half.
 */
const TIMEOUTS_MAX = 4;

/**
 * A final scenario in which a dead client's session must end within a bound, although every leader
 * is killed or paused long before the session's timeout has passed.
 */
export function* outlastDeadSession(scenario: ScenarioContext): Events {
  const { servers, settings, random } = scenario;
  const timeoutMs = random.between(3_000, 5_000);
  const termMsMax = random.pick([600, 1_200, 2_400]);
  yield* untilHighestLevel(scenario);
  const id = yield* asClient(scenario, async ({ client }) => {
    for (;;) {
      try {
        return (await client.session({ timeoutMs })).id;
      } catch (error) {
        if (!isZklError(error)) throw error;
      }
    }
  });
  const session = { epoch: Number(id >> 32n), counter: Number(id & 0xffff_ffffn) };
  const leaderOf = (): WorldServer | undefined => servers.find(({ isLeading, isPaused }) => !isPaused && isLeading);

  for (let [servedMs, terms] = [0, 0]; servedMs < TIMEOUTS_MAX * timeoutMs; terms++) {
    yield* scenario.runUntil(() => leaderOf() !== undefined, 'no leader is elected');
    const leader = leaderOf()!;
    const termMs = random.between(300, termMsMax);
    yield* scenario.runFor(termMs);
    servedMs += termMs;
    const state = leader.run?.state;
    if (state?.session(session) === undefined && terms > 0) return scenario.count('dead session ended');
    if (random.chance(0.5)) {
      leader.kill();
      leader.start();
    } else {
      leader.pause();
      yield* scenario.runFor(random.between(1, 2) * settings.electionTimeoutMs + 100);
      leader.resume();
      // The server takes itself for the leader until it has read its messages.
      yield* scenario.runFor(50);
    }
  }
  const served = `leaders have served for ${TIMEOUTS_MAX} times its timeout of ${timeoutMs} ms`;
  scenario.violate('dead-session-ends', `the session of a dead client is still open, although ${served}`);
}
