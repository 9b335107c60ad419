import { createClient, type Client, type Mirror, type Session } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { eventually, PATIENCE_MS } from '../support/until.ts';
import { SESSION_TIMEOUT_MS, type Sdk } from './clients.ts';
import { waitAsDocumented } from './documented-wait.ts';
import { BuiltRelease, thisRelease } from './programs.ts';
import { hasEqualStates, leaderOf, startAs, startRelease, type ServerProgram } from './release-servers.ts';
import { isInHistory, PREVIOUS_RELEASE } from './release-source.ts';

/** They share this process, which must handle 10,000 events when each writes once. */
const INSTANCES = 100;
/** During each restart of a server, this many instances leave and as many join. */
const REPLACED = 4;

interface Instance {
  readonly path: string;
  readonly client: Client;
  readonly session: Session;
  readonly mirror: Mirror;
  readonly lockSignal: AbortSignal;
}

async function join(cleanup: Cleanup, sdk: Sdk, endpoints: readonly string[], name: number): Promise<Instance> {
  const client = cleanup.use(sdk.createClient({ endpoints, timeoutMs: PATIENCE_MS, logger: false }));
  const session = await client.session({ timeoutMs: SESSION_TIMEOUT_MS });
  const mirror = await session.mirror('/fleet');
  const { signal } = await new sdk.Lock(session, `/locks/${name}`).acquire();
  const { path } = await session.create(`/fleet/${name}`, 'new', { mode: 'ephemeral' });
  return { path, client, session, mirror, lockSignal: signal };
}

/** Closing only the client would not wait long enough for a new leader. */
async function leave({ client, session }: Instance): Promise<void> {
  await session.close({ timeoutMs: PATIENCE_MS });
  await client.close();
}

it.skipIf(!isInHistory(PREVIOUS_RELEASE.commit))(
  'a fleet keeps its sessions, locks and mirrors in a rolling upgrade from the previous release, and in the rollback',
  async () => {
    await using cleanup = new Cleanup();
    const old = await BuiltRelease.build(PREVIOUS_RELEASE);
    cleanup.add(() => old.remove());
    const cluster = await startRelease(cleanup, old.server);
    const { endpoints } = cluster;
    const observer = cleanup.use(createClient({ endpoints, timeoutMs: PATIENCE_MS }));
    await observer.create('/fleet');

    let joined = 0;
    const joinMany = (count: number): Promise<Instance[]> =>
      Promise.all(
        Array.from({ length: count }, () =>
          join(cleanup, joined % 2 === 0 ? old.sdk : { createClient, Lock }, endpoints, joined++),
        ),
      );
    const fleet = await joinMany(INSTANCES);

    let value = 0;
    const updateAll = async (): Promise<void> => {
      value++;
      await Promise.all(fleet.map(({ session, path }) => session.set(path, String(value))));
    };
    const churnUntil = async (restart: AbortSignal): Promise<void> => {
      await Promise.all(fleet.splice(0, REPLACED).map(leave));
      fleet.push(...(await joinMany(REPLACED)));
      do await updateAll();
      while (!restart.aborted);
    };

    const expectIntact = async (): Promise<void> => {
      const { zxid } = await observer.set('/fleet', 'checked');
      const tree = new Map<string, string>();
      for await (const { name } of observer.children('/fleet'))
        tree.set(`/fleet/${name}`, (await observer.get(`/fleet/${name}`)).text());
      expect(tree).toEqual(new Map(fleet.map(({ path }) => [path, String(value)])));
      for (const { mirror, session, lockSignal } of fleet) {
        expect([session.signal.reason, lockSignal.reason]).toEqual([undefined, undefined]);
        await eventually('a mirror to catch up', mirror.reached(zxid));
        const children = [...mirror.nodes()].filter(({ path }) => path !== '/fleet');
        expect(new Map(children.map((node) => [node.path, node.text()]))).toEqual(tree);
      }
      expect(await hasEqualStates(cluster)).toBe(true);
    };

    const restartAs = async (id: number, program: ServerProgram): Promise<void> => {
      expect(await cluster.stop([id])).toEqual([0]);
      await startAs(cluster, id, program, () => waitAsDocumented(process.env['CLI_PROGRAM_UNDER_TEST']!, endpoints));
    };
    for (const program of [thisRelease(process.env['ZKL_SERVER_PROGRAM']!), old.server]) {
      const leader = await leaderOf(cluster);
      for (const id of [...cluster.ids.filter((other) => other !== leader), leader]) {
        const restart = new AbortController();
        await Promise.all([churnUntil(restart.signal), restartAs(id, program).finally(() => restart.abort())]);
      }
      await expectIntact();
    }
  },
  600_000,
);
