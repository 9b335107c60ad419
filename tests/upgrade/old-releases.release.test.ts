import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { BuiltRelease, thisRelease } from './programs.ts';
import { hasEqualStates, startAs, startRelease } from './release-servers.ts';
import { isInHistory, OLD_RELEASES } from './release-source.ts';

it.each(OLD_RELEASES.filter(({ commit }) => isInHistory(commit)))(
  'this release starts on the directories of three stopped servers of release $name, and reaches its highest level',
  async (release) => {
    await using cleanup = new Cleanup();
    const old = await BuiltRelease.build(release);
    cleanup.add(() => old.remove());
    const cluster = await startRelease(cleanup, old.server);
    const writer = old.sdk.createClient({ endpoints: cluster.endpoints, timeoutMs: PATIENCE_MS });
    await writer.create('/kept', release.name);
    await writer.close();
    await cluster.stop(cluster.ids);

    const current = thisRelease(process.env['ZKL_SERVER_PROGRAM']!);
    await Promise.all(cluster.ids.map((id) => startAs(cluster, id, current)));
    const client = cluster.client(...cluster.ids);
    expect((await client.get('/kept')).text()).toBe(release.name);
    const { levelMax } = await client.cluster.planLevel('now');
    await until('the highest level', async () => (await client.cluster.level()).level === levelMax);
    await client.put('/new/child', 'written');
    expect(await hasEqualStates(cluster)).toBe(true);
  },
);

// One release for each version of the peer protocol, and the last that is refused.
const REFUSED = OLD_RELEASES.filter(({ name }) => ['0.1', '0.2', '0.3', '0.4', '0.13'].includes(name));

it.each(REFUSED.filter(({ commit }) => isInHistory(commit)))(
  'a server refuses peers of release $name, and says what to do',
  async (release) => {
    await using cleanup = new Cleanup();
    const old = await BuiltRelease.build(release);
    cleanup.add(() => old.remove());
    const cluster = await startRelease(cleanup, old.server);
    await cluster.stop([3]);
    const server = cluster.startProgram(3, process.env['ZKL_SERVER_PROGRAM']!);
    await until('the refusal', () => `${server.stdout}${server.stderr}`.includes('stop all servers'));
    expect(await cluster.client(3).cluster.status({ endpoint: cluster.endpoints[2]! })).toMatchObject({
      serving: false,
    });
    expect(`${server.stdout}${server.stderr}`).not.toContain('one protocol version at a time');
  },
);
