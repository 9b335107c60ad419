// Needs `solr` on the PATH: `micromamba create -p /opt/solr -c conda-forge apache-solr`.
// Root runs it as `nobody`, who cannot read an installation in root's home directory.
import { dirname } from 'node:path';
import { requests } from '@zkl/zookeeper/testing';
import { describe, expect, it, onTestFailed } from 'vitest';
import { findProgram } from '../../browser/browser.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { freePort } from '../../support/ports.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { NEVER_MS } from '../../support/until.ts';
import { openSession } from '../harness.ts';
import { Application, applicationDirectory } from './application.ts';

const IDS = [1, 2, 3];
const solrPath = findProgram('solr');

describe.skipIf(solrPath === undefined)('SolrCloud', { tags: 'optional', timeout: NEVER_MS }, () => {
  it("SolrCloud creates collections and indexes before and after zkl's leader is killed, and keeps its session", async () => {
    await using cleanup = new Cleanup();
    const cluster = await ProcessCluster.of(cleanup, IDS.length);
    await cluster.serve(IDS, '--zookeeper-enabled');
    const [directory, port] = [await applicationDirectory(cleanup), await freePort()];
    const hosts = Object.values(cluster.members).join(',');
    const solr = new Application(
      cleanup,
      directory,
      [solrPath!, 'start', '-f', '-z', hosts, '-p', `${port}`, '--solr-home', directory],
      {
        PATH: `${dirname(solrPath!)}:/usr/bin:/bin`,
        SOLR_HOST_BIND: '127.0.0.1',
        SOLR_HOST_ADVERTISE: '127.0.0.1',
        SOLR_LOGS_DIR: `${directory}/logs`,
        SOLR_PID_DIR: directory,
        STOP_PORT: `${await freePort()}`,
        SOLR_OPTS: '-XX:TieredStopAtLevel=1',
      },
    );
    onTestFailed(() => void process.stderr.write(`Solr wrote:\n${solr.output}\nzkl wrote:\n${cluster.output}\n`));
    const call = async (path: string, documents?: unknown): Promise<unknown> => {
      const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(documents) };
      const response = await fetch(`http://127.0.0.1:${port}/solr/${path}`, documents === undefined ? {} : post);
      if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
      return response.json();
    };
    const createAndIndex = async (name: string): Promise<void> => {
      await call(`admin/collections?action=CREATE&name=${name}&numShards=2`);
      await call(`${name}/update?commit=true`, [{ id: 'a' }, { id: 'b' }, { id: 'c' }]);
      expect(await call(`${name}/select?q=*:*`)).toMatchObject({ response: { numFound: 3 } });
    };
    const sessionAt = async (id: number) => {
      const { client } = await openSession(cleanup, cluster.members[id]!);
      return (await client.call(requests.getData(`/live_nodes/127.0.0.1:${port}_solr`))).stat.ephemeralOwner;
    };

    await solr.until('Solr to start', () => call('admin/info/health'));
    await createAndIndex('before');
    const leaderId = await cluster.untilLeader();
    const session = await sessionAt(leaderId);
    await cluster.stop([leaderId], 'SIGKILL');
    await solr.until('Solr to read its state again', () => call('admin/collections?action=CLUSTERSTATUS'));
    await createAndIndex('after');
    expect(await sessionAt((leaderId % IDS.length) + 1)).toEqual(session);
  });
});
