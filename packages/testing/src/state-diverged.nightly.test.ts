// @module-tag stepped-clock
import type { Block, ServerId, StateMachine } from '@zkl/consensus';
import type { LogFields, Logger } from '@zkl/server';
import type { ServerDependencies } from '@zkl/server/testing';
import { describe, expect, it } from 'vitest';
import { startTestCluster, type TestCluster } from './index.ts';
import { load, whenEqual } from './testing/test-load.ts';
import { waitUntil } from './wait-until.ts';

type State =
  NonNullable<ServerDependencies['aroundState']> extends (machine: infer M, ...rest: never) => unknown ? M : never;

/** Lets chosen servers apply another value than the one that was written. */
class Spoiler {
  readonly #wrong = new Map<ServerId, string>();

  /** From now on this server takes `right` for that. */
  spoil(id: ServerId, value = 'wrong'): void {
    this.#wrong.set(id, value);
  }

  surroundings(id: ServerId): ServerDependencies {
    return {
      aroundState: (machine): StateMachine<ReturnType<State['apply']>[number]> => ({
        apply: (block, resultsWanted) => machine.apply(this.#changed(id, block), resultsWanted),
        snapshot: () => machine.snapshot(),
        restore: (chunks) => machine.restore(chunks),
      }),
      bounds: { peers: { pingIntervalMs: 50 } },
    };
  }

  #changed(id: ServerId, block: Block): Block {
    const wrong = this.#wrong.get(id);
    const at = wrong === undefined ? -1 : Buffer.from(block.payload).indexOf('right');
    if (wrong === undefined || at < 0) return block;
    this.#wrong.delete(id);
    const payload = Buffer.from(block.payload);
    payload.write(wrong, at);
    return { ...block, payload };
  }
}

/** The events that servers tell of, each with the server. */
function events(): { readonly logger: Logger; readonly told: string[] } {
  const told: string[] = [];
  const loggerOf = (id: unknown): Logger => {
    const note = ({ event }: LogFields): void => void told.push(`${String(id)} ${String(event)}`);
    return {
      ...{ debug: note, info: note, warn: note, error: note, fatal: note },
      child: (bindings) => loggerOf(bindings['serverId'] ?? id),
    };
  };
  return { logger: loggerOf(0), told };
}

const troubled = (cluster: TestCluster): ServerId[] =>
  cluster.servers.filter(({ status }) => ['differs', 'undecided'].includes(status!.stateVerdict)).map(({ id }) => id);

describe('a state that parted from that of the others', () => {
  it.each(['a follower', 'the leader'])('is found and mended under load, without a failed call: %s', async (who) => {
    const spoiler = new Spoiler();
    const { logger, told } = events();
    await using cluster = await startTestCluster({
      surroundings: (id) => spoiler.surroundings(id),
      server: { logger },
    });
    const client = cluster.client();
    const leader = await cluster.leader();
    const chosen = who === 'the leader' ? leader : cluster.servers.find((server) => server !== leader)!;
    const running = await load(client);
    spoiler.spoil(chosen.id);
    await client.create('/value', 'right');
    await waitUntil('it begins anew', 10_000, () => told.includes(`${chosen.id} began_anew`) || undefined);
    await cluster.whenServing();
    await waitUntil('it agrees again', 10_000, () => told.includes(`${chosen.id} state_agrees`) || undefined);
    expect(await running.stop()).toBeGreaterThan(0);
    await whenEqual(cluster);
    expect(troubled(cluster)).toEqual([]);
    for (const { id } of cluster.servers) {
      const { data } = await cluster.client({ of: [id], discover: false }).get('/value');
      expect(new TextDecoder().decode(data ?? undefined)).toBe('right');
    }
    expect(told.filter((line) => line.endsWith('begins_anew'))).toEqual([`${chosen.id} begins_anew`]);
  });

  it('is mended after all when its server is killed on the way', async () => {
    const spoiler = new Spoiler();
    const { logger, told } = events();
    await using cluster = await startTestCluster({
      surroundings: (id) => spoiler.surroundings(id),
      server: { logger },
    });
    const client = cluster.client();
    const leader = await cluster.leader();
    const chosen = cluster.servers.find((server) => server !== leader)!;
    spoiler.spoil(chosen.id);
    await client.create('/value', 'right');
    await waitUntil('it begins anew', 10_000, () => told.includes(`${chosen.id} begins_anew`) || undefined);
    await chosen.kill();
    expect(chosen.state).toBe('down');
    // The other two go on.
    await client.create('/other', '');
    await cluster.restart(chosen.id);
    expect(told).toContain(`${chosen.id} log_damaged`);
    await cluster.whenServing();
    await whenEqual(cluster);
    const { data } = await cluster.client({ of: [chosen.id], discover: false }).get('/value');
    expect(new TextDecoder().decode(data ?? undefined)).toBe('right');
  });

  it.each(['one leader', 'a change of leader'])('is mended on one server after the other: %s', async (who) => {
    const spoiler = new Spoiler();
    const { logger, told } = events();
    await using cluster = await startTestCluster({
      servers: 5,
      surroundings: (id) => spoiler.surroundings(id),
      server: { logger },
    });
    const client = cluster.client();
    const leader = await cluster.leader();
    const chosen = cluster.servers.filter((server) => server !== leader).slice(0, 2);
    for (const { id } of chosen) spoiler.spoil(id);
    await client.create('/value', 'right');
    if (who === 'a change of leader') {
      await waitUntil('one begins', 20_000, () => told.some((line) => line.endsWith(' begins_anew')) || undefined);
      await leader.kill();
      await cluster.restart(leader.id);
    }
    const isMended = (id: ServerId): boolean => told.includes(`${id} state_agrees`);
    await waitUntil('both agree again', 60_000, () => chosen.every(({ id }) => isMended(id)) || undefined);
    await whenEqual(cluster);
    const steps = told.filter((line) => /begins_anew|log_repaired/.test(line)).map((line) => line.split(' '));
    const [first] = steps[0]!;
    const second = String(chosen.find(({ id }) => String(id) !== first)!.id);
    expect(steps).toEqual([
      [first, 'begins_anew'],
      [first, 'log_repaired'],
      [second, 'begins_anew'],
      [second, 'log_repaired'],
    ]);
  });

  it('is told, and nobody begins anew, when no state has a majority', async () => {
    const spoiler = new Spoiler();
    const { logger, told } = events();
    await using cluster = await startTestCluster({
      surroundings: (id) => spoiler.surroundings(id),
      server: { logger },
    });
    spoiler.spoil(1, 'wrong');
    spoiler.spoil(2, 'false');
    const client = cluster.client();
    await client.create('/value', 'right');
    await waitUntil('all know', 10_000, () => troubled(cluster).length === 3 || undefined);
    await client.set('/value', 'equal');
    await waitUntil('states are equal again', 10_000, () => troubled(cluster).length === 0 || undefined);
    expect(told.filter((line) => line.endsWith('states_differ')).toSorted()).toEqual(
      [1, 2, 3].map((id) => `${id} states_differ`),
    );
    expect(told.some((line) => line.endsWith('begins_anew'))).toBe(false);
  });
});
