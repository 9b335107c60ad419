/** Tests the pods' startup probe, with the Role of the manifests. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { endBootstrap } from '../../packages/cli/src/kubernetes/record-bootstrap-done.ts';
import { apiOfPod, WRITE_SILENCE_MAX_MS } from '../../packages/cli/src/kubernetes/kubernetes-api.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startApiStandIn, type ApiStandIn } from './api-stand-in.ts';
import { find, parseManifests, type Manifest } from './manifests.ts';
import { readSource, run } from './support.ts';

const cleanup = new Cleanup();
const manifests = parseManifests(readSource('deploy/kubernetes/cluster/servers.yaml'));
const objects: Manifest[] = [];
let standIn: ApiStandIn;
let isReady: boolean;
const admin = createServer(({ url }, response) => {
  response.writeHead(isReady && url === '/readyz' ? 200 : 503).end('no leader\n');
});

async function probe(statefulSet = 'zkl'): Promise<string> {
  const variables = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(standIn.port) };
  const api = await apiOfPod(variables, standIn.credentialsOf('zkl'));
  return endBootstrap(api, { statefulSet, adminPort: (admin.address() as AddressInfo).port });
}

beforeAll(async () => {
  standIn = await startApiStandIn(cleanup, { namespace: 'shop', objects });
  await once(admin.listen(0, '127.0.0.1'), 'listening');
  cleanup.add(() => admin.close().closeAllConnections());
});
beforeEach(() => {
  objects.splice(0, Infinity, ...manifests);
  standIn.fault = undefined;
  isReady = true;
});
afterAll(() => cleanup[Symbol.asyncDispose]());

it('creates nothing while the server is not ready, and says why', async () => {
  isReady = false;
  await expect(probe()).rejects.toThrow('not ready: no leader');
  expect(objects).toEqual(manifests);
});

it('creates a ConfigMap that no tool tracks, and succeeds in every pod', async () => {
  expect([await probe(), await probe()]).toEqual(['zkl-begun', 'zkl-begun']);
  const { metadata, data } = find(objects, 'ConfigMap', 'zkl-begun')!;
  expect([metadata, data]).toEqual([{ name: 'zkl-begun' }, { ZKL_INITIAL_CLUSTER_STATE: 'existing' }]);
});

it('fails unless the ConfigMap certainly exists', async () => {
  await expect(probe('other')).rejects.toMatchObject({
    message: expect.stringContaining('403') as unknown,
    effect: undefined,
  });
  standIn.fault = [503, '{}'];
  await expect(probe()).rejects.toHaveProperty('effect', expect.stringContaining('UNKNOWN'));
});

it('passes on the reason of a refusal', async () => {
  const message = 'configmaps "zkl-begun" is forbidden: exceeded quota: objects';
  standIn.fault = [403, JSON.stringify({ kind: 'Status', message })];
  await expect(probe()).rejects.toThrow(`HTTP 403 ${message}`);
});

it('outwaits the slowest admission webhook, within the timeout of the manifests', async () => {
  const timeoutsMs: unknown[] = [];
  const onRequest = (message: unknown): void =>
    void timeoutsMs.push((message as { request: { timeout?: number } }).request.timeout);
  subscribe('http.client.request.start', onRequest);
  await probe().finally(() => unsubscribe('http.client.request.start', onRequest));
  expect(timeoutsMs).toEqual([WRITE_SILENCE_MAX_MS]);
  expect(WRITE_SILENCE_MAX_MS).toBeGreaterThan(30_000);
  for (const file of ['deploy/kubernetes/cluster/servers.yaml', 'deploy/helm/zkl/templates/servers.yaml']) {
    const [, seconds] = /startupProbe:.*?timeoutSeconds: (\d+)/s.exec(readSource(file))!;
    expect(Number(seconds) * 1_000).toBeGreaterThanOrEqual(WRITE_SILENCE_MAX_MS + 10_000);
  }
});

it('needs neither the API nor `zkl` in a pod that cannot bootstrap', { tags: ['linux'] }, async () => {
  const [, ...words] = find(manifests, 'StatefulSet')!.spec!.template.spec!.containers[0]!.startupProbe!.exec!.command!;
  const runWith = (state: string) =>
    run(['/bin/sh', ...words], { env: { PATH: '/nonexistent', ZKL_INITIAL_CLUSTER_STATE: state } });
  await runWith('existing');
  await expect(runWith('unanimous')).rejects.toThrow('zkl: not found');
});
