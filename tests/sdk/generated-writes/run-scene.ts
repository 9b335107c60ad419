/**
 * Runs a generated write against the rule: a write that resolves reads back as given, and destroys
 * nothing that the caller has not read. It uses only the public API, so it runs on any release.
 */
import { isDeepStrictEqual } from 'node:util';
import { isZklError, type Client, type liveValue } from '@zkl/client-sdk';
import { setUp, type Fields, type Scene, type Setup } from './scenes.ts';

/** A client, and the recipe of the same release. */
export interface Subject {
  readonly client: Client;
  readonly liveValue: typeof liveValue;
}

/** Only `stored` and `refused` keep the rule. */
export type Outcome =
  | 'stored'
  | 'refused'
  | 'threw'
  | 'refused but written'
  | 'destroyed data'
  | 'read back differently';

export const keepsRule = (outcome: Outcome): boolean => outcome === 'stored' || outcome === 'refused';

/** Runs each scene in its own znode below `root`. */
export async function runScenes(
  subject: Subject,
  root: string,
  scenes: readonly Scene[],
): Promise<{ scene: Scene; outcome: Outcome }[]> {
  await subject.client.create(root);
  const results: { scene: Scene; outcome: Outcome }[] = [];
  const pending = scenes.entries();
  const work = async (): Promise<void> => {
    for (const [at, scene] of pending)
      results[at] = { scene, outcome: await runScene(subject, `${root}/${at}`, scene) };
  };
  await Promise.all(Array.from({ length: 16 }, work));
  return results;
}

async function runScene(subject: Subject, path: string, scene: Scene): Promise<Outcome> {
  const { client } = subject;
  const setup = setUp(scene);
  const before = setup.text(500);
  const [result] = await Promise.allSettled([write(subject, path, scene, setup)]);
  const after = (await client.exists(path)) && (await client.get(path)).text();
  if (result.status === 'rejected') {
    if (!isZklError(result.reason) || result.reason.outcome !== 'rejected') return 'threw';
    return after === before ? 'refused' : 'refused but written';
  }
  const untouched = before?.match(/unread-\w+|"limit":500/g) ?? [];
  if (untouched.some((text) => !after?.includes(text))) return 'destroyed data';
  const readBack = setup.schema.safeParse(JSON.parse(after ?? 'null')).data;
  return isDeepStrictEqual(readBack, result.value) ? 'stored' : 'read back differently';
}

/** Stores the scene's data, makes its call, and returns the value that the program gave. */
async function write({ client, liveValue }: Subject, path: string, scene: Scene, setup: Setup): Promise<Fields> {
  const { schema, fallback, change } = setup;
  const store = async (text: string | undefined) => text !== undefined && client.put(path, text);
  const first = setup.text(scene.isStale ? 400 : 500);
  const open = () => liveValue(client, path, { schema, default: fallback });
  await store(first);
  await using live = await open().catch(async (error: unknown) => {
    if (!isZklError(error, 'INVALID_VALUE')) throw error;
    // Only a live value that is already running can meet invalid data.
    await client.delete(path);
    const running = await open();
    await store(first);
    return running;
  });
  if (scene.isStale) {
    await live.close();
    await store(setup.text(500));
  }
  const node = client.node(path, schema);
  let given = change(structuredClone(live.value));
  const edit = (value: Fields): Fields => {
    given = structuredClone(change(value));
    return value;
  };
  switch (scene.call) {
    case 'node.update':
      await node.update(edit);
      break;
    case 'node.set': {
      const { value, stat } = await node.get();
      await node.set(edit(value), { mzxid: stat.mzxid });
      break;
    }
    case 'live.update':
      await live.update(edit);
  }
  return given;
}
