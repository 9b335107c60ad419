import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { TestCoordination } from '../../testing/test-coordination.ts';
import type { GiveUp } from './deadline.ts';
import { noLeader } from './leader-wait.ts';
import { awaitRead } from './read-path.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const GRACE_MS = 100;

/** Runs a script, in which a number is a wait in ms. A read returns the number of writes. */
async function run(script: string): Promise<string> {
  const server = new TestCoordination();
  server.isManual = true;
  const { view, state } = server.replica;
  const dependencies = { ...server.coordination.streams, leaderGraceMs: GRACE_MS };
  using nowMs = vi.spyOn(performance, 'now');
  const outcomes: string[] = [];
  const read = vi.fn(function* () {
    if (script.includes('slow')) nowMs.mockReturnValueOnce(performance.now() + 10);
    yield;
    return state.znodeCount - 1;
  });
  let giveUp: GiveUp;
  const start = (linearizable: boolean, counter?: number) => () => {
    const atLeast = counter === undefined ? undefined : { epoch: 1, counter };
    const request = { read, owner: 'a', linearizable, atLeast, deadlineMs: performance.now() + 500 };
    giveUp = awaitRead(dependencies, request, (failure, result) => outcomes.push(failure?.code ?? `${result}`));
  };
  const steps: Record<string, () => unknown> = {
    linearizable: start(true),
    local: start(false),
    slow: start(false),
    'linearizable>=2': start(true, 2),
    'local>=2': start(false, 2),
    lead: () => server.become('leading'),
    commit: () => server.commit(),
    follow: () => server.become('following'),
    sync: () => server.become('following', false),
    look: () => server.become('looking'),
    isolate: () => (server.hasQuorum = false),
    elect: () => server.epoch++,
    write: () => server.create(`/${state.znodeCount}`),
    pass: () => server.barriers.shift()!(undefined),
    refuse: () => server.barriers.shift()!('notLeader'),
    overload: () => server.barriers.shift()!('overloaded'),
    busy: () => dependencies.slices.charge(10),
    load: () => (server.isLoading = true),
    loaded: () => {
      server.isLoading = false;
      server.coordination.afterRestore();
    },
    stop: () => view.stop(),
    cancel: () => giveUp('cancelled'),
    expire: () => giveUp('deadline'),
    idle: () => expect([server.barriers.length, server.applyWaiters.size]).toEqual([0, 0]),
  };
  for (const step of script.split(' ')) {
    if (step in steps) steps[step]!();
    else await vi.advanceTimersByTimeAsync(Number(step));
  }
  expect(read).toHaveBeenCalledTimes(outcomes.filter((outcome) => /\d/.test(outcome)).length);
  return outcomes.join(' ');
}

it.each([
  ['sees the writes before its barrier', 'follow linearizable write pass write expire 600', '1'],
  ['needs no barrier if it is local', 'follow local write idle', '0'],
  ['repeats a refused barrier', 'follow linearizable refuse idle 20 look write pass idle', '1'],
  ['repeats it at once for a new leader', 'linearizable refuse follow 20 write pass idle', '1'],
  ['fails after the grace period', `follow linearizable refuse ${GRACE_MS} refuse`, 'NO_LEADER'],
  ['fails at once in a long outage', `isolate ${GRACE_MS} linearizable refuse`, 'NO_QUORUM'],
  ['is not repeated on an overloaded leader', 'follow linearizable overload 20 idle', 'THROTTLED'],
  ['times out in its barrier', 'follow linearizable 500 pass', 'REQUEST_TIMEOUT'],
  ['reports a leader that was lost during its barrier', 'follow linearizable look 500', 'NO_LEADER'],
  ['reports a leader that has refused it', 'follow linearizable refuse expire 20 idle', 'NO_LEADER'],
  ['ends with the server', 'follow linearizable refuse stop', 'SHUTTING_DOWN'],
  ['waits for its zxid', 'follow local>=2 write write write', '2'],
  ['waits for its zxid after its barrier', 'follow linearizable>=2 write pass write', '2'],
  ['times out before its zxid', 'follow local>=2 500 idle', 'NOT_SYNCED'],
  ['does not wait for a lost zxid', 'follow write elect write local>=2', '2'],
  ['for a lost zxid makes an idle leader write', 'follow write elect lead local>=2 commit', '1'],
  ['waits for the first data', 'sync local write 50 write follow 50', '2'],
  ['reports that data are missing', `sync local ${GRACE_MS}`, 'NOT_SYNCED'],
  ['reports that data and a leader are missing', `local ${GRACE_MS}`, 'NO_LEADER'],
  ['ends with a server that has no data', 'sync local stop', 'SHUTTING_DOWN'],
  ['waits for a time slice', 'follow busy local write 1', '1'],
  ['that uses up its time slice continues in the next', 'follow slow write 1', '1'],
  ['times out behind other reads', 'follow busy local expire 1', 'THROTTLED'],
  ['waits while a snapshot is loaded', 'follow load local 50 write loaded 1', '1'],
  ['times out while a snapshot is loaded', 'follow load local 500', 'NOT_SYNCED'],
  ['can be cancelled in its barrier', 'follow linearizable cancel pass 600', ''],
  ['can be cancelled before the first data', 'sync local cancel follow 600', ''],
  ['can be cancelled before its time slice', 'follow write write busy local>=2 cancel 600', ''],
])('a read %s', async (_, script, outcome) => {
  expect(await run(script)).toBe(outcome);
});

it('a missing leader is reported with its cause', () => {
  const { replica } = new TestCoordination();
  replica.view.withhold('conflict', 'two clusters are mixed');
  expect(noLeader(replica).message).toBe('Two clusters are mixed.');
});
