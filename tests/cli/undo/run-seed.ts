/** One seed: real use of some recipes, a mistake, more use, and an `undo` to an earlier point. */
import { join } from 'node:path';
import { isZklError, type Session } from '@zkl/client-sdk';
import { expect } from 'vitest';
import { Random } from '../../robustness/workload/random.js';
import type { Site } from '../transfer-site.js';
import { childrenOf, foreignQueue, PLAIN, USES } from './recipe-uses.js';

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

async function undo(site: Site, words: readonly string[]): Promise<readonly string[]> {
  const { code, lines, stdout } = await site.run(['undo', ...words, '--json']);
  // The servers delete empty containers at any time.
  if (stdout.includes('"CHANGED"')) return undo(site, words);
  const notRestored = lines().at(-1)!['notRestored'] as string[] | undefined;
  expect(code, stdout).toBe(notRestored?.length ? 4 : 0);
  return notRestored!;
}

/** @throws if `undo` breaks a promise. The message tells what the seed did. */
export async function runSeed(site: Site, session: Session, seed: number): Promise<void> {
  const { client } = site;
  const random = new Random(seed);
  const root = await site.tree({ plain: null, 'plain/setting': 'first' });
  const names = new Set([NAMES[seed % NAMES.length]!, random.pick(LASTING)] as const);
  const uses = [...names].map((name) => {
    const scene = { client, session, random, path: `${root}/${name}` };
    return { path: scene.path, use: (name === 'foreign' ? foreignQueue : USES[name])(scene) };
  });
  const readPlain = async (): Promise<unknown> => [...(await read(site, root))].filter(([at]) => at.includes(PLAIN));
  const story: string[] = [];
  let step = 0;
  async function work(steps: number, onError?: (error: unknown) => void): Promise<void> {
    for (const end = step + steps; step < end; step++) {
      const { path, use } = random.pick(uses);
      story.push(path);
      await use.step(step).catch(onError);
      if (random.below(6) === 0) await client.put(`${root}${PLAIN}/setting`, `step ${step}`);
    }
  }

  await work(random.below(7));
  const [from, earlier] = [step, await readPlain()];
  const backup = random.below(8) === 0 ? join(site.directory, `${seed}.zklb`) : undefined;
  const at = `0x${(await client.get('/')).zxid.toString(16)}`;
  if (backup !== undefined) await site.run(['backup', 'save', backup]);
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
  await MISTAKES[kind]!(site, victim, random).catch(ignoreRefusal);
  const stepsAfter = random.below(2) * random.below(5);
  await work(stepsAfter, ignoreRefusal);

  const words = [root, '--at', at, ...(backup === undefined ? [] : ['--from', backup])];
  const named = await undo(site, words);
  try {
    if (random.below(4) === 0) expect(await undo(site, words), 'a repeated undo').toEqual(named);
    // A znode that has lost a child stays, for its sequence counter.
    const isData = ([path]: [string]): boolean => !path.endsWith(PLAIN);
    expect(((await readPlain()) as [string][]).filter(isData)).toEqual((earlier as [string][]).filter(isData));
    for (const { path, use } of uses)
      await use.check({ from, isComplete: !named.some((each) => `${each}/`.startsWith(`${path}/`)) });
    const isClearCase = kind === 'deleteRecursive' && victim === root && stepsAfter === 0 && backup === undefined;
    if (isClearCase && !names.has('foreign')) expect(named).toEqual([]);
  } catch (error) {
    (error as Error).message += `\nseed ${seed}: ${story.join(', ')}; named: ${named.join(', ')}`;
    throw error;
  }
  await client.deleteRecursive(root);
}
