import { hasClockGrown, restoreEpoch } from '@zkl/server/testing';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { Events } from '../../shared/drive-event-loop.ts';
import { asClient, UNCHECKED, write, type ScenarioContext } from './final-scenario.ts';
import { restoredDisk } from '../restored-disk.ts';
import type { WorldServer } from '../server.ts';

const WEEK_MS = 7 * 86_400_000;
/** The time between two restores. The shortest is the default wait of the first one. */
const BETWEEN_MS = [120_000, 600_000, 3_600_000, 86_400_000] as const;

/** The data that a stopped server leaves behind. */
interface Survivor {
  readonly server: WorldServer;
  readonly state: ZnodeStateMachine;
  readonly epoch: number;
}

/**
 * A final scenario in which fencing tokens must keep increasing across two restores.
 *
 * 1. One server stops, the others keep writing, and then they stop too.
 * 2. The cluster is restored from the first server. It serves, and elects a few leaders.
 * 3. It is restored again from a server with the later writes, which knows nothing of step 2.
 *
 * The operator passes `--after-epoch` only if the restore asks for it.
 */
export function* restoreTwice(scenario: ScenarioContext): Events {
  const { servers, random } = scenario;
  const [worse, better, third] = servers as [WorldServer, WorldServer, WorldServer];
  for (const server of servers) server.operatorError = UNCHECKED;
  const first = stop(worse);
  const tokens = [yield* asClient(scenario, (client) => write(client, 1, 'lost'))];
  const second = stop(better);

  const firstMs = random.below(WEEK_MS);
  yield* restore(scenario, first, third, { nowMs: firstMs, afterEpoch: 0 });
  for (let restarts = random.below(3); ; restarts--) {
    tokens.push(yield* asClient(scenario, (client) => write(client, 1, 'first')));
    if (restarts === 0) break;
    yield* scenario.runUntil(() => third.status?.standing === 'voter', 'the empty server does not become a voter');
    worse.kill();
    worse.start();
  }

  const nowMs = firstMs + random.pick(BETWEEN_MS);
  worse.kill();
  const afterEpoch = hasClockGrown(firstMs, nowMs) ? 0 : Number(tokens.at(-1)! >> 32n);
  yield* restore(scenario, second, third, { nowMs, afterEpoch });
  tokens.push(yield* asClient(scenario, (client) => write(client, 1, 'second')));
  scenario.count('restored twice');
  if (tokens.every((token, at) => at === 0 || token > tokens[at - 1]!)) return;
  scenario.violate(
    'tokens-grow-across-restores',
    `the tokens were ${tokens.map((one) => one.toString(16)).join(', ')}`,
  );
}

function stop(server: WorldServer): Survivor {
  const state = server.run!.state!;
  server.kill();
  return { server, state, epoch: server.durable.hardState.acceptedEpoch };
}

/** Restores a stopped server from its own data, and starts it together with an empty server. */
function* restore(
  scenario: ScenarioContext,
  { server, state, epoch: knownEpoch }: Survivor,
  empty: WorldServer,
  { nowMs, afterEpoch }: { readonly nowMs: number; readonly afterEpoch: number },
): Events {
  const { settings, random } = scenario;
  empty.loseDisk();
  const clockMs = settings.plantedBugs.has('restore-ignores-the-clock') ? 0 : nowMs;
  const epoch = restoreEpoch(Math.max(knownEpoch, afterEpoch), clockMs);
  const { disk } = yield* asClient(scenario, () =>
    restoredDisk({ serverId: server.id, state, epoch, settings, random }),
  );
  server.disk.replace(disk);
  server.start();
  empty.start();
}
