import { type Client, createClient, isZklError } from '@zkl/client-sdk';
import { describeCatchUp, restartAndCatchUp } from '../local-cluster/restart-and-catch-up.ts';
import { killLeader } from '../local-cluster/kill-leader.ts';
import { compareDigests } from '@zkl/client-sdk/inspect';
import type { ProcessCluster } from '../local-cluster/process-cluster.ts';
import { waitUntil } from '../local-cluster/wait-until.ts';
import { describeEvent } from '../commands/cluster/cluster-fault-commands.ts';
import { rowOf } from '../commands/cluster/cluster-commands.ts';
import { formatCluster } from '../output/cluster-table.ts';
import type { Style } from '../output/style.ts';
import { epochOf, formatZxid } from '../base/format-zxid.ts';
import type { Narrator } from './narrator.ts';
import { audit, WriteLoad } from './write-load.ts';

/** The context that the steps of the demo share. */
export interface Scene {
  readonly cluster: ProcessCluster;
  /** The number of servers, as in `five` and `Five`. */
  readonly count: { readonly word: string; readonly capital: string };
  readonly client: Client;
  readonly narrator: Narrator;
  readonly style: Style;
  readonly signal: AbortSignal;
}

/** Writes before the kill, and after it. */
const LOAD_BEFORE = 300;
const LOAD_AFTER = 300;

export function inWords(size: number): Scene['count'] {
  const capital = ['Three', 'Four', 'Five', 'Six', 'Seven', 'Eight', 'Nine'][size - 3] ?? String(size);
  return { word: capital.toLowerCase(), capital };
}

export async function showElection({ cluster, count, narrator, style }: Scene): Promise<void> {
  narrator.step('The election', 'No leader is configured: the servers elected one by majority vote.');
  const members = await cluster.status();
  narrator.show(formatCluster(members.map(rowOf), style));
  const leading = members.filter(({ status }) => status?.role === 'leading');
  narrator.check(
    `exactly one server is the leader, and all ${count.word} are serving`,
    leading.length === 1 && members.every(({ status }) => status?.serving),
  );
  const epochs = new Set(members.map(({ status }) => status?.epoch));
  narrator.check(`all ${count.word} are in the same epoch`, epochs.size === 1, [...epochs].join(', '));
}

/** @returns The zxid of the write. */
export async function writeGuessRead({ client, cluster, count, narrator }: Scene): Promise<bigint> {
  narrator.step(
    'Write, guess, read',
    'A write is acknowledged once a majority has it on disk. A guess is ordered like a write. A read sees both.',
  );
  const written = await client.register.write('42');
  narrator.show(`write 42: version ${written.version}, zxid ${formatZxid(written.zxid)}, leader ${written.leaderId}`);
  const miss = await client.register.guess('41');
  narrator.check('guess 41 is a miss', !miss.matched);
  const hit = await client.register.guess('42');
  narrator.check('guess 42 is a hit', hit.matched && hit.version === written.version);
  narrator.check(
    'the zxids of the write and the guesses follow the order of the requests',
    written.zxid < miss.zxid && miss.zxid < hit.zxid,
  );
  const read = await client.register.read();
  narrator.check(
    'read shows 42, one hit and two guesses',
    read.text() === '42' && read.guesses === 2n && read.hits === 1n,
    read.text(),
  );
  for (const { id, address } of cluster.members) {
    await using pinned = createClient({ endpoints: [address], server: id });
    const local = await pinned.register.read({ consistency: 'local', atLeast: written.zxid });
    if (local.text() !== '42' || local.serverId !== id)
      narrator.check(`server ${id} itself holds 42`, false, local.text());
  }
  narrator.check(`a local read on each of the ${count.word} servers returns 42`, true);
  return written.zxid;
}

export async function useTree({ client, narrator }: Scene): Promise<void> {
  narrator.step('The tree', 'Besides the register there is a tree of znodes, for configuration, naming and locks.');
  await client.create('/demo');
  const created = await client.create('/demo/config', 'a=1');
  narrator.check('create /demo/config: version 0', created.stat.version === 0);
  const set = await client.set('/demo/config', 'a=2', { version: 0 });
  narrator.check('a set that expects version 0 succeeds, and the version becomes 1', set.stat.version === 1);
  const late = await client.set('/demo/config', 'a=3', { version: 0 }).catch((error: unknown) => error);
  narrator.check(
    'a second set that expects version 0 is rejected (BAD_VERSION), and nothing is overwritten',
    isZklError(late, 'BAD_VERSION'),
  );
  const got = await client.get('/demo/config');
  narrator.check(
    'get shows a=2, written at the zxid that set returned',
    got.text() === 'a=2' && got.stat.mzxid === set.zxid,
  );
  const tasks = await Promise.all(
    [1, 2, 3].map((task) => client.create('/demo/task-', `task ${task}`, { sequential: true })),
  );
  narrator.check(
    'three sequential znodes get three different names',
    new Set(tasks.map(({ path }) => path)).size === 3,
  );
  await client.delete('/demo/config');
  narrator.check('after delete the znode does not exist', (await client.exists('/demo/config')) === undefined);
}

/** @returns The server that was killed. */
export async function killUnderLoad(scene: Scene): Promise<number> {
  const { cluster, client, narrator, style, signal } = scene;
  narrator.step('kill -9 of the leader', "The leader's process is killed while sixteen writers are running.");
  await client.create('/demo/load');
  const load = new WriteLoad(client, '/demo/load/n-');
  await load.more(LOAD_BEFORE, signal);
  const failover = await killLeader(cluster, {
    signal,
    onEvent: (event) =>
      narrator.show(`${style.quiet(`${event.atMs.toFixed(0).padStart(5)} ms`)}  ${describeEvent(event, style)}`),
  });
  await load.more(LOAD_AFTER, signal);
  const acknowledged = await load.finish();
  narrator.check(
    `another server is the leader, in a later epoch (${failover.epoch})`,
    failover.elected !== failover.killed && failover.epoch > 1,
  );
  narrator.show(`longest pause that the writers saw: ${load.longestGapMs().toFixed(0)} ms; no write failed`);
  const { lost, doubled, found } = await audit(client, '/demo/load', acknowledged);
  narrator.check(
    `none of ${acknowledged.length} acknowledged writes is lost`,
    lost.length === 0,
    lost.map(({ payload }) => payload).join('; '),
  );
  const once = 'no write was applied twice, although clients retried the writes in flight';
  const totals = `${found} znodes for ${acknowledged.length} acknowledged writes`;
  const twice = new Set(doubled).size;
  if (twice > 0) narrator.fail(once, `${twice} ${twice === 1 ? 'write was' : 'writes were'} applied twice: ${totals}`);
  narrator.check(once, found === acknowledged.length, totals);
  return failover.killed;
}

export async function checkValue({ client, narrator }: Scene, writtenAt: bigint): Promise<void> {
  narrator.step('The value', 'The value was written under the old leader.');
  const read = await client.register.read();
  narrator.check(
    'read still shows 42, written at the same zxid as before',
    read.text() === '42' && read.mzxid === writtenAt,
    read.text(),
  );
  const written = await client.register.write('43');
  narrator.check(
    'a new write gets a zxid of the new epoch, higher than all earlier zxids',
    epochOf(written.zxid) > epochOf(writtenAt),
  );
}

export async function bringBack({ cluster, narrator, signal }: Scene, killed: number): Promise<void> {
  narrator.step(
    'The old leader returns',
    'It restarts with its existing data, joins the new leader, and receives the writes that it missed.',
  );
  const back = await restartAndCatchUp(cluster, killed, { signal, timeoutMs: 30_000 });
  const missed = describeCatchUp(back);
  if (missed !== undefined) narrator.show(missed);
  narrator.show(
    `${back.caughtUpMs.toFixed(0)} ms after its start it has applied ${formatZxid(back.status.appliedZxid)}`,
  );
  narrator.check(
    `server ${killed} is a follower, and has applied every committed write`,
    back.status.role === 'following' && back.target !== undefined && back.status.appliedZxid >= back.target,
  );
}

export async function compareStates({ cluster, count, client, narrator, style, signal }: Scene): Promise<void> {
  narrator.step(
    `${count.capital} equal copies`,
    'Each server reports a digest of its whole state. At the same zxid the digests must be equal.',
  );
  const { zxid: last } = await client.register.write('44');
  const look = async () => {
    const members = await cluster.status();
    const statuses = members.flatMap(({ status }) => status ?? []);
    const comparison = statuses.length === members.length ? compareDigests(statuses) : undefined;
    return comparison && comparison.zxid >= last ? { members, comparison } : undefined;
  };
  const { members, comparison } = await waitUntil(look, {
    what: `digests of all ${count.word} at one zxid`,
    timeoutMs: 10_000,
    signal,
  });
  narrator.show(formatCluster(members.map(rowOf), style));
  const { equal, digests, zxid } = comparison;
  narrator.check(
    `${count.word} digests at zxid ${formatZxid(zxid)}, all equal`,
    equal && digests.size === members.length,
    [...digests.values()].join(', '),
  );
}
