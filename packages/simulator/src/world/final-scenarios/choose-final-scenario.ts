import type { Events } from '../../shared/drive-event-loop.ts';
import { reuseEpoch } from './reused-epoch.ts';
import { copyWrongState } from './copied-diverged-state.ts';
import { outlastDeadSession } from './dead-session.ts';
import type { ScenarioContext } from './final-scenario.ts';
import { giveUpWrites } from './given-up-writes.ts';
import { handWorkOn } from './writes-before-handover.ts';
import { pauseTogether } from './long-write.ts';
import { returnReplacedDirectory } from './replaced-directory.ts';
import { restoreTwice } from './restored-twice.ts';
import { rollBack } from './data-directory-rollback.ts';
import { loseDiskBesideEmptyServers } from './second-bootstrap.ts';
import type { WorldSettings } from '../settings.ts';
import { contendWithSlowClient } from './slow-client.ts';
import { cutOffWatch } from './stale-watch.ts';

/** With storage limits below this sum, a few dozen writes purge the log. */
const PURGED_SOON_BYTES = 20_000;

/** Picks the final scenario that the settings ask for and allow. */
export function chooseFinalScenario(settings: WorldSettings): ((scenario: ScenarioContext) => Events) | undefined {
  const { reusesEpoch, finalScenario, logRetainedBytes, segmentBytes, snapshotEveryBytes, levels, upgrades } = settings;
  if (settings.focus !== undefined) return settings.focus === 'slowClient' ? contendWithSlowClient : undefined;
  if (upgrades || settings.members !== undefined) return undefined;
  // Only with an odd number can one lost disk give the empty servers a majority.
  if (finalScenario === 'secondBootstrap' && settings.servers >= 3 && settings.servers % 2 === 1)
    return loseDiskBesideEmptyServers;
  if (finalScenario === 'longWrite' && settings.servers >= 3 && settings.work !== undefined) return pauseTogether;
  if (finalScenario === 'handover') return handWorkOn;
  if (finalScenario === 'givenUpWrites') return giveUpWrites;
  // A server that catches up from a snapshot cannot see the end of the old epoch.
  const rollback = logRetainedBytes >= 1 << 20 ? settings.rollback : undefined;
  const staleWatch = settings.servers >= 3 ? settings.staleWatch : undefined;
  // A planted bug must be found by the checker that it names.
  const handover = settings.plantedBugs.size === 0 ? handWorkOnAndGiveUpWrites : undefined;
  const otherwise = rollback
    ? (scenario: ScenarioContext): Events => rollBack(scenario, rollback)
    : staleWatch
      ? (scenario: ScenarioContext): Events => cutOffWatch(scenario, staleWatch)
      : handover;
  if (settings.servers !== 3) return otherwise;
  // Servers detect a reused epoch only while its first block has not been purged from their logs.
  if (reusesEpoch && logRetainedBytes > 0) return reuseEpoch;
  const isPurgedSoon = logRetainedBytes + segmentBytes + snapshotEveryBytes < PURGED_SOON_BYTES;
  if (finalScenario === 'copiedState' && isPurgedSoon) return copyWrongState;
  if (finalScenario === 'deadSession' && levels) return outlastDeadSession;
  if (finalScenario === 'replacedDirectory' && levels) return returnReplacedDirectory;
  return finalScenario === 'restoredTwice' && levels ? restoreTwice : otherwise;
}

function* handWorkOnAndGiveUpWrites(scenario: ScenarioContext): Events {
  yield* handWorkOn(scenario);
  yield* giveUpWrites(scenario);
}
