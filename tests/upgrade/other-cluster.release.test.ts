import { createClient, type NodeClientOptions } from '@zkl/client-sdk';
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { until } from '../support/until.js';
import { Cleanup } from '../support/cleanup.js';
import type { ProcessCluster } from '../support/process-cluster.js';
import { leaderOf, startRelease } from './release-servers.js';
import { BuiltRelease } from './programs.js';
import { isInHistory, RELEASE_0_1 } from './release-source.js';

const WRITES = 100;
/** The time limit for building the old release and starting its six server processes. */
const STARTED_WITHIN_MS = 300_000;

describe.skipIf(!isInHistory(RELEASE_0_1.commit))(
  `clusters of release ${RELEASE_0_1.name}, which have no cluster UUID`,
  () => {
    const cleanup = new Cleanup();
    let release: BuiltRelease;
    let inside: ProcessCluster;
    let outside: ProcessCluster;

    beforeAll(async () => {
      release = await BuiltRelease.build(RELEASE_0_1);
      inside = await startRelease(cleanup, release.server);
      outside = await startRelease(cleanup, release.server);
    }, STARTED_WITHIN_MS);

    afterAll(async () => {
      await cleanup[Symbol.asyncDispose]();
      await release.remove();
    });

    const countOf = async ({ endpoints }: ProcessCluster): Promise<number> => {
      await using client = createClient({ endpoints });
      return Number((await client.count('/')).count);
    };
    const portOf = (endpoint: string | undefined): number => Number(endpoint?.split(':')[1]);

    it('a client sends no write to member addresses of an old cluster that lead to another cluster', async () => {
      const leader = await leaderOf(inside);
      const published = portOf(inside.endpoints[leader === 1 ? 1 : 0]);
      const before = await countOf(inside);
      // Both clusters have the same name. Only their member lists differ.
      const ports = new Map(inside.endpoints.map((inner, at) => [portOf(inner), portOf(outside.endpoints[at])]));
      const dial: NodeClientOptions['connect'] = ({ port }) =>
        connect(port === 1 ? published : (ports.get(port) ?? port), '127.0.0.1');
      await using client = createClient({ endpoints: ['127.0.0.1:1'], connect: dial, timeoutMs: 30_000 });
      for (let i = 0; i < WRITES; i += 1) await client.create(`/a-${i}`);
      expect([(await countOf(inside)) - before, await countOf(outside)]).toEqual([WRITES, 0]);
    });

    it('a client reaches the leader of an old cluster at its advertised address, if that address is correct', async () => {
      const leader = await leaderOf(inside);
      const other = inside.endpoints[leader === 1 ? 1 : 0]!;
      const ports = new Set<number>();
      const dial: NodeClientOptions['connect'] = ({ port }) => {
        ports.add(port);
        return connect(port, '127.0.0.1');
      };
      await using client = createClient({ endpoints: [other], connect: dial });
      await until('the leader to respond', async () => (await client.register.write('x')).serverId === leader);
      expect(ports).toContain(portOf(inside.endpoints[leader - 1]));
    });

    it('a client with `stream: false` is told to upgrade the old servers, and nothing is written', async () => {
      const before = await countOf(inside);
      await using client = createClient({ endpoints: inside.endpoints, stream: false });
      await expect(client.create('/request', '')).rejects.toMatchObject({
        code: 'UNIMPLEMENTED',
        outcome: 'rejected',
        message: expect.stringMatching(/upgrade servers before clients and web pages/) as string,
      });
      expect(await countOf(inside)).toBe(before);
    });
  },
);
