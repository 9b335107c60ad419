import { isZklError } from '@zkl/client-sdk';
import type { Random } from '@zkl/testing/virtual-time';
import { LEVEL_MAX } from '@zkl/wire';
import type { CommittedLog } from '../../shared/committed-log.ts';
import type { Events } from '../../shared/drive-event-loop.ts';
import type { WorldClient } from '../client.ts';
import type { WorldNetwork } from '../network.ts';
import type { WorldServer } from '../server.ts';
import type { WorldSettings } from '../settings.ts';

/**
 * The parts of the simulation that a final scenario uses. A final scenario runs after all other
 * checks, because it loses writes or leaves a wrong state behind.
 */
export interface ScenarioContext {
  readonly servers: readonly WorldServer[];
  readonly network: WorldNetwork;
  readonly settings: WorldSettings;
  readonly random: Random;
  readonly committed: CommittedLog;
  makeClient(slot?: number, own?: OwnSettings): WorldClient;
  runFor(ms: number): Events;
  runUntil(isDone: () => boolean, otherwise: string): Events;
  count(what: string): void;
  violate(property: string, message: string): void;
}

/** What one client of a final scenario has instead of the settings of its world. */
interface OwnSettings extends Partial<WorldSettings> {
  /** The only server whose address the client is given. It discovers the others. */
  readonly firstServer?: number | undefined;
}

/** Exempts a server from the checkers that compare it with the committed log. */
export const UNCHECKED = { what: 'finalScenario', isEmptied: true };

/** Creates znodes with this value until `writes` have succeeded. Resolves with the last zxid. */
export async function write(client: WorldClient, writes: number, value: string): Promise<bigint> {
  let zxid = 0n;
  for (let made = 0; made < writes;) {
    try {
      zxid = (await client.client.create('/again-', value, { mode: 'persistentSequential' })).stat.czxid;
      made++;
    } catch (error) {
      if (!isZklError(error)) throw error;
    }
  }
  return zxid;
}

/** Waits until all servers count, and have applied the highest feature level. */
export function* untilHighestLevel(scenario: ScenarioContext): Events {
  const isReady = ({ isHealthy, run }: WorldServer): boolean => isHealthy && run?.state?.rules.level === LEVEL_MAX;
  yield* scenario.runUntil(() => scenario.servers.every(isReady), 'the feature level is not raised');
}

/** Runs `work` in the process of a new client, and returns its result. */
export function* asClient<T>(
  scenario: ScenarioContext,
  work: (client: WorldClient) => Promise<T>,
): Generator<Promise<void> | undefined, T, void> {
  const client = scenario.makeClient();
  const results: T[] = [];
  client.process.soon(
    () => void client.background('final scenario', async () => void results.push(await work(client))),
  );
  yield* scenario.runUntil(() => results.length > 0, 'a step of the final scenario does not finish');
  client.kill();
  return results[0]!;
}

/** Runs a call in the client's process, and repeats it after a timeout or an outage. */
export function* run<T>(
  scenario: ScenarioContext,
  client: WorldClient,
  call: () => Promise<T>,
): Generator<Promise<void> | undefined, T, void> {
  const results: T[] = [];
  const repeat = async (): Promise<void> => {
    while (results.length === 0) {
      try {
        results.push(await call());
      } catch (error) {
        if (!isZklError(error) || !(error.retryable || error.outcome === 'unknown')) throw error;
      }
    }
  };
  client.process.soon(() => client.background('final scenario', repeat));
  yield* scenario.runUntil(() => results.length > 0, `${client.name} is not served in the final scenario`);
  return results[0]!;
}
