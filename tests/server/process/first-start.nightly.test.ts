// When real servers with default settings start a cluster, and when they refuse to.
import { expect, test } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { membersOf } from '../../support/ports.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { endOf, NODE_ARGS, ServerProcess, zklServer } from '../../support/server-process.ts';
import { until } from '../../support/until.ts';

const SECRET = ['--peer-secret', 'the secret of these servers'];
const EXISTING = ['--initial-cluster-state', 'existing'];
const [DEBUG, INFO] = [20, 30];

test('three servers that start one after another log no warning, also at their restart', async () => {
  await using cleanup = new Cleanup();
  const cluster = await ProcessCluster.of(cleanup, 3);
  const startInTurn = async (): Promise<void> => {
    const servers: ServerProcess[] = [];
    for (const id of cluster.ids) {
      servers.push(cluster.start(id, '--log-level', 'debug'));
      const failures = () =>
        servers
          .at(-1)!
          .lines()
          .filter(({ event }) => event === 'peer_dial_failed');
      // With the backoff, five dials take more than a second.
      if (id < 3) await until('five failed dials', () => failures().filter(({ peer }) => peer === 3).length >= 5);
    }
    for (const server of servers) await server.event('serving');
    await cluster.client(1, 2, 3).put('/a', 'x');
    const lines = servers.flatMap((server) => server.lines());
    // Other tests load the machine.
    const own = lines.filter(({ event }) => event !== 'event_loop_blocked');
    expect(own.filter(({ level }) => level !== DEBUG && level !== INFO)).toEqual([]);
    await cluster.stop(cluster.ids);
  };
  await startInTurn();
  await startInTurn();
});

test('two servers that have lost their directories wait for the third, and name it', async () => {
  await using cleanup = new Cleanup();
  const cluster = await ProcessCluster.of(cleanup, 3);
  await cluster.serve(cluster.ids);
  await cluster.client(1, 2, 3).put('/config', 'acknowledged');
  await cluster.stop([3], 'SIGKILL');
  await cluster.wipe([1, 2]);
  for (const server of [cluster.start(1), cluster.start(2)]) {
    expect(JSON.stringify(await server.event('still_not_serving'))).toContain('is waiting for server 3,');
    expect(server.stdout).not.toContain('"event":"serving"');
  }
});

/** Returns functions that start a single server, and a second one that joins it. */
async function planPair(cleanup: Cleanup) {
  const { 1: one = '', 2: two = '' } = await membersOf(2);
  const [own, other] = [await temporaryDirectory(cleanup), await temporaryDirectory(cleanup)];
  const first = (flags: string[] = [], environment = {}) =>
    new ServerProcess(
      cleanup,
      [process.execPath, ...NODE_ARGS, '--members', `1=${one}`, '--data-dir', own, ...SECRET, ...flags],
      environment,
    );
  const join = () => zklServer(cleanup, '--join', one, '--advertise', two, '--data-dir', other, ...SECRET);
  return { first, join };
}

async function stop(server: ServerProcess): Promise<void> {
  server.child.kill('SIGTERM');
  await server.ended;
}

async function expectRefusal(server: ServerProcess, words: string): Promise<void> {
  const { code, stdout, stderr } = await endOf(server);
  expect([code, stdout + stderr]).toEqual([
    2,
    expect.stringContaining(`${words} with --initial-cluster-state existing`),
  ]);
}

test('a single server grows only with "existing", and then starts only with it', async () => {
  await using cleanup = new Cleanup();
  const { first, join } = await planPair(cleanup);
  const alone = first();
  await alone.event('serving');
  await expectRefusal(join(), 'restart server 1');
  await stop(alone);

  const existing = first(EXISTING);
  await join().event('serving');
  await stop(existing);
  await expectRefusal(first(), 'start it');
  await expectRefusal(first([], { ZKL_RESTARTS_AS_EXISTING: '1' }), 'start it');
  await first(EXISTING).event('serving');
});

test('a single server whose next start has "existing" grows without a restart', async () => {
  await using cleanup = new Cleanup();
  const { first, join } = await planPair(cleanup);
  const server = first([], { ZKL_RESTARTS_AS_EXISTING: '1' });
  await join().event('serving');
  await server.event('members_changed');
  expect(server.stdout).not.toMatch(/unknown_variable|"event":"failed"/);
});
