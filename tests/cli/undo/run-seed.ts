/** One seed: real use of some recipes, a mistake, more use beside a service, and an `undo`. */
import { join } from 'node:path';
import { type Client, isZklError, type Session } from '@zkl/client-sdk';
import { expect } from 'vitest';
import { Random } from '../../robustness/workload/random.ts';
import type { Hooks, Site } from '../transfer/transfer-site.ts';
import { childrenOf, foreignQueue, PLAIN, USES } from './recipe-uses.ts';
import { expectReverted, Service } from './service.ts';

/** The site's `limits.historyChangesMax`. One transaction then evicts all earlier changes. */
export const HISTORY_CHANGES = 1_000;

const NAMES = Object.keys(USES) as (keyof typeof USES)[];
/** Each seed has one of these, since they store the most. */
const LASTING = ['fencing', 'queue', 'schedule', 'run-once', 'claim', 'foreign'] as const;

/** The values of the persistent znodes of a subtree, parents first. */
async function read(site: Site, path: string, found = new Map<string, string>()): Promise<Map<string, string>> {
  for (const { path: child, data, stat } of await childrenOf(site.client, path)) {
    if (stat!.ephemeralOwner !== 0n) continue;
    found.set(child, Buffer.from(data ?? []).toString());
    if (stat!.numChildren > 0) await read(site, child, found);
  }
  return found;
}

async function deleteOneByOne(site: Site, path: string): Promise<void> {
  for (const child of await childrenOf(site.client, path)) await deleteOneByOne(site, child.path);
  await site.client.delete(path);
}

const MISTAKES: Record<string, (site: Site, path: string, random: Random) => Promise<unknown>> = {
  deleteRecursive: (site, path) => site.client.deleteRecursive(path),
  deleteOneByOne,
  overwrite: (site, path, random) => site.client.set(path, random.pick(['oops', '', '0'])),
  prune: async (site, path) => site.run(['apply', await site.files({ wrong: 'x' }), path, '--prune']),
};

/** After a mistake, a recipe may reject what it finds. */
function ignoreRefusal(error: unknown): void {
  if (!isZklError(error) || error.outcome !== 'rejected') throw error;
}

async function undo(site: Site, words: readonly string[], hooks?: Hooks): Promise<readonly string[]> {
  const { code, lines, stdout } = await site.run(['undo', ...words, '--json'], hooks);
  // The servers delete empty containers at any time.
  if (stdout.includes('"CHANGED"')) return undo(site, words, hooks);
  const notRestored = lines().at(-1)!['notRestored'] as string[] | undefined;
  expect(code, stdout).toBe(notRestored?.length ? 4 : 0);
  return notRestored!;
}

/** The author of the changes after a zxid. Undefined if there are none. */
async function authorSince(site: Site, root: string, since: string): Promise<string | undefined> {
  const lines = (await site.run(['history', root, '-R', '--since', since, '--json'])).lines();
  const authors = new Set(lines.flatMap(({ author }) => (author as string | null) ?? []));
  expect(authors.size).toBeLessThan(2);
  return [...authors][0];
}

/** The lines of a client after a zxid, as a user chooses them. Undefined if the list has none. */
async function listedRange(site: Site, root: string, by: string, since: string): Promise<string[] | undefined> {
  const result = (await site.run(['history', root, '-R', '--since', since, '--limit', '1000', '--json']))
    .lines()
    .at(-1)!;
  const lines = (result['lastChanges'] as { at: string; to: string; authors: string[] }[]).filter(
    ({ authors }) => authors[0] === by,
  );
  return lines[0] && ['--at', lines[0].at, '--to', lines.at(-1)!.to];
}

/** The recipes use the site's client and `session`. */
interface Clients {
  readonly session: Session;
  readonly culprit: Client;
  readonly service: Client;
}

/** @throws if `undo` breaks a promise. The message tells what the seed did. */
export async function runSeed(site: Site, clients: Clients, seed: number): Promise<void> {
  const [{ client }, { session }] = [site, clients];
  const random = new Random(seed);
  const root = await site.tree({ plain: null, 'plain/setting': 'first' });
  const names = new Set([NAMES[seed % NAMES.length]!, random.pick(LASTING)] as const);
  const uses = [...names].map((name) => {
    const scene = { client, session, random, path: `${root}/${name}` };
    return { path: scene.path, use: (name === 'foreign' ? foreignQueue : USES[name])(scene) };
  });
  // A parent that has lost a child stays, for its sequence counter.
  const readPlain = async () => new Map([...(await read(site, root))].filter(([at]) => at.includes(`${PLAIN}/`)));
  const service = new Service(clients.service, root);
  const now = async (): Promise<string> => `0x${(await client.get('/')).zxid.toString(16)}`;
  const story: string[] = [];
  let step = 0;
  async function work(steps: number, onError?: (error: unknown) => void): Promise<void> {
    for (const end = step + steps; step < end; step++) {
      const { path, use } = random.pick(uses);
      story.push(path);
      await use.step(step).catch(onError);
      if (random.below(6) === 0) await client.put(`${root}${PLAIN}/setting`, `step ${step}`);
      if (random.below(3) === 0) await service.beat();
    }
  }

  await work(random.below(7));
  const [from, earlier] = [step, await readPlain()];
  const backup = random.below(8) === 0 ? join(site.directory, `${seed}.zklb`) : undefined;
  const at = await (backup === undefined ? now() : site.backup(backup));
  story.push(backup === undefined ? '--at' : 'backup');
  await work(random.below(7));
  if (backup !== undefined) {
    const evicting = client.transaction();
    for (let count = 0; count <= HISTORY_CHANGES; count++) evicting.set('/', null);
    await evicting.commit();
  }
  const kind = random.pick(Object.keys(MISTAKES));
  const victim = random.below(3) === 0 ? root : random.pick([...(await read(site, root)).keys()]);
  story.push(`${kind} ${victim}`);
  const [before, beforeAt] = [await readPlain(), await now()];
  await MISTAKES[kind]!({ ...site, client: clients.culprit }, victim, random).catch(ignoreRefusal);
  const damaged = await readPlain();
  const by = backup === undefined && random.below(2) === 0 ? await authorSince(site, root, beforeAt) : undefined;
  const hasReacted = random.below(2) === 0 && (await service.createAgain(before, damaged));
  if (hasReacted) {
    story.push('a key is created again');
    const { lines } = await site.run(['undo', root, '--dry-run', '--json']);
    expect(lines().at(-1), `seed ${seed}: ${story.join(', ')}`).toMatchObject({ complete: false });
  }
  const stepsAfter = random.below(2) * random.below(5);
  await work(stepsAfter, ignoreRefusal);

  const present = await readPlain();
  const range = (by && (await listedRange(site, root, by, beforeAt))) || ['--at', at];
  const words = [root, ...range, ...(backup === undefined ? [] : ['--from', backup]), ...(by ? ['--by', by] : [])];
  story.push(words.join(' '));
  const named = await undo(site, words, by === undefined ? {} : { beforeCommit: () => service.beat() });
  try {
    if (random.below(4) === 0) expect(await undo(site, words), 'a repeated undo').toEqual(named);
    if (by === undefined) expect(await readPlain()).toEqual(earlier);
    else {
      expectReverted({ before, damaged, present, result: await readPlain() }, named, !hasReacted && stepsAfter === 0);
      await service.expectLastBeat();
    }
    for (const { path, use } of uses)
      await use.check({ from, isComplete: !named.some((each) => `${each}/`.startsWith(`${path}/`)) });
    const isClearCase = kind === 'deleteRecursive' && victim === root && stepsAfter === 0 && backup === undefined;
    const isOverwritten = (path: string): boolean => by !== undefined && (hasReacted || path === service.statusPath);
    if (isClearCase && !names.has('foreign')) expect(named.filter((path) => !isOverwritten(path))).toEqual([]);
  } catch (error) {
    (error as Error).message += `\nseed ${seed}: ${story.join(', ')}; named: ${named.join(', ')}`;
    throw error;
  }
  await client.deleteRecursive(root);
}
