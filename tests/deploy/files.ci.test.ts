/** Checks the files in deploy/ statically, without running them. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadOptions } from '@zkl/server';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { checkVariables } from '../../packages/server/src/options/environment.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { find, parseManifests, type Manifest } from './manifests.ts';
import { mistakesIn } from './schema-mistakes.ts';
import { blocksOf, imageSettings, readSource, ROOT, run } from './support.ts';

const MANIFESTS = ['cluster/servers', 'cluster/backup', 'restore/job'].map((name) => `deploy/kubernetes/${name}.yaml`);
const objects = MANIFESTS.map(readSource).flatMap(parseManifests);
const embedded = blocksOf('embedded', 'On Kubernetes', 'yaml').flatMap(parseManifests);

it('the manifests fit the schema of Kubernetes, and a misspelt key does not', () => {
  const misspelt = parseManifests(readSource(MANIFESTS[0]!).replace('periodSeconds', 'periodSecond'));
  expect(mistakesIn([...objects, ...embedded, ...misspelt])).toEqual([expect.stringContaining('"periodSecond"')]);
});

it('the Service, the disruption budget, the members and the image match the StatefulSet', () => {
  const { serviceName, replicas, template, podManagementPolicy } = find(objects, 'StatefulSet')!.spec!;
  const selector = template.metadata!.labels;
  const headless = { clusterIP: 'None', publishNotReadyAddresses: true, selector };
  expect(find(objects, 'Service', serviceName)?.spec).toMatchObject(headless);
  expect(find(objects, 'PodDisruptionBudget')?.spec).toEqual({
    maxUnavailable: 1,
    selector: { matchLabels: selector },
  });
  expect(podManagementPolicy).toBe('Parallel');
  const { containers, securityContext } = template.spec!;
  const members = containers[0]!.env!.find(({ name }) => name === 'ZKL_MEMBERS')!.value!;
  expect(members.split(',')).toHaveLength(replicas!);
  expect(`${securityContext?.runAsUser}:${securityContext?.fsGroup}`).toBe(imageSettings().user);
});

it('the pods of the embedding page start together, and find each other before they are ready', () => {
  const { metadata, spec } = find(embedded, 'StatefulSet')!;
  const { serviceName, replicas, template, podManagementPolicy } = spec!;
  expect(podManagementPolicy).toBe('Parallel');
  const headless = { clusterIP: 'None', publishNotReadyAddresses: true, selector: template.metadata!.labels };
  expect(find(embedded, 'Service', serviceName)?.spec).toMatchObject(headless);
  const hosts = Array.from({ length: replicas! }, (_, index) => `${metadata!.name}-${index}.${serviceName}.shop.svc`);
  expect(blocksOf('embedded', 'On Kubernetes', 'js')[0]!.match(/[\w.-]+(?=:7001)/g)).toEqual(hosts);
});

it('the preStop hook times out early enough for the server to stop, and the pods have only two rights', () => {
  const { containers, terminationGracePeriodSeconds } = find(objects, 'StatefulSet')!.spec!.template.spec!;
  const wait = /--wait (\d+)s$/.exec(containers[0]!.lifecycle!.preStop!.exec!.command!.join(' '))![1];
  expect(terminationGracePeriodSeconds! - Number(wait)).toBeGreaterThanOrEqual(30);
  expect(find(objects, 'Role')?.rules).toEqual([
    { apiGroups: ['apps'], resources: ['statefulsets'], resourceNames: ['zkl'], verbs: ['get'] },
    { apiGroups: [''], resources: ['configmaps'], resourceNames: ['zkl-begun'], verbs: ['create', 'patch'] },
  ]);
});

/** The servers' objects after the documented commands that rename a cluster. */
async function renamedObjects(): Promise<Manifest[]> {
  await using cleanup = new Cleanup();
  const cwd = await temporaryDirectory(cleanup);
  cpSync(join(ROOT, 'deploy/kubernetes'), join(cwd, 'deploy/kubernetes'), { recursive: true });
  await run(['bash', '-ec', blocksOf('kubernetes', 'Use another name')[0]!], { cwd });
  return parseManifests(readFileSync(join(cwd, MANIFESTS[0]!), 'utf8'));
}

it('the Kubernetes certificate and Service support zkls+srv:// endpoints, also under another cluster name', async () => {
  const name = `${find(objects, 'Service')!.metadata!.name}.coordination.svc.cluster.local`;
  expect(blocksOf('kubernetes', 'Without Helm')[0]!.split(' ')).toContain(name);
  for (const manifests of [objects, await renamedObjects()])
    expect(find(manifests, 'Service')?.spec?.ports).toContainEqual({ name: 'zkl', port: 7001 });
});

it('a second cluster in a namespace has another id, and the first keeps the id of its volumes', async () => {
  const ids = [objects, await renamedObjects()].map((manifests) => {
    const { env } = find(manifests, 'StatefulSet')!.spec!.template.spec!.containers[0]!;
    return env!.find(({ name }) => name === 'ZKL_CLUSTER_ID')?.value;
  });
  expect(ids).toEqual(['$(NAMESPACE)', '$(NAMESPACE).coord']);
});

/** Pastes the last block of the kustomize restore, and returns the changes that it asks for. */
async function finishRestore(restoredPod: string): Promise<string> {
  const kubectl = `kubectl() { if [ "$1" = get ]; then printf %s '${restoredPod}'; else echo "$*"; fi; }`;
  const pasted = blocksOf('restore', 'On Kubernetes').at(-1)!;
  return run(['bash', '-c', `${kubectl}\n(${pasted}) 2>&1 || true`]);
}

it.each(['zkl-0', 'zkl-2'])('a kustomize restore of %s keeps that volume and the backups', async (pod) => {
  expect((await finishRestore(pod)).match(/^delete pvc .*/gm)).toEqual([
    `delete pvc -l app.kubernetes.io/name=zkl --field-selector metadata.name!=data-${pod}`,
  ]);
  expect(find(objects, 'PersistentVolumeClaim')!.metadata).not.toHaveProperty('labels');
});

it('a kustomize restore that has not succeeded deletes nothing, and starts no server', async () => {
  expect((await finishRestore('')).trim()).toMatch(/^.*: no restore has succeeded$/);
});

it.each([
  ...MANIFESTS.filter((path) => path.includes('/cluster/')),
  'deploy/helm/zkl/templates/_env.tpl',
  'deploy/helm/zkl/templates/NOTES.txt',
  'deploy/helm/zkl/values.yaml',
  'deploy/image/Dockerfile',
  'deploy/compose/compose.yaml',
  'deploy/systemd/backup.env',
  'docs/operating/deploy.md',
])('each ZKL_ variable in %s is known', (path) => {
  const names = [...readSource(path).match(/ZKL_\w+/g)!, 'ZKL_MISSPELT'];
  const environment = Object.fromEntries(names.map((name) => [name, '1']));
  expect(checkVariables(environment)).toEqual(['ZKL_MISSPELT']);
});

it('the systemd options are valid, and list the same machines as the backup and the certificate', () => {
  const file = 'deploy/systemd/zkl.yaml';
  const { options } = loadOptions({ flags: new Map([['serverId', '1']]), environment: {}, file: join(ROOT, file) });
  const writable = /^StateDirectory=(.*)/m.exec(readSource('deploy/systemd/zkl.service'))?.[1];
  expect(options.dataFolder).toBe(`/var/lib/${writable}/data`);
  const addresses = Object.values((parse(readSource(file)) as { members: Record<string, string> }).members);
  expect(readSource('deploy/systemd/backup.env')).toContain(`ZKL_ENDPOINTS=${addresses.join(',')}\n`);
  expect(blocksOf('deploy', 'systemd')[0]).toContain(addresses.join(' ').replaceAll(':7001', ''));
});
