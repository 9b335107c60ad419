/** One cluster, from the manifests as kustomize makes them. Each test goes on from the last. */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import { find, kustomize, type Manifest } from './manifests.js';
import { createNetwork } from './network.js';
import { canRunPods, Pods, type Namespace, type Pod } from './pods.js';
import { blocksOf, outputOf, PATIENTLY, report, ROOT, run, succeeds } from './support.js';

const cleanup = new Cleanup();
const objects: Manifest[] = [];
const servers: Pod[] = [];
let folder: string;
let pods: Pods;

const namespace: Namespace = {
  // Not the one of the files: its name must stand in one place only.
  name: 'other-name',
  secret: (name) => {
    if (name !== 'coord') return undefined;
    const secrets = join(folder, 'secrets');
    return Object.fromEntries(readdirSync(secrets).map((file) => [file, readFileSync(join(secrets, file), 'utf8')]));
  },
  configMap: (name) => find(objects, 'ConfigMap', name)?.data,
  claim: (name) => (/^data-coord-\d$/.test(name) || find(objects, 'PersistentVolumeClaim', name) ? name : undefined),
};

const copyOf = (path: string): string => join(folder, 'deploy/kubernetes', path);

function edit(file: string, from: string, to: string): void {
  writeFileSync(copyOf(file), readFileSync(copyOf(file), 'utf8').replaceAll(from, to));
}

async function apply(name: string): Promise<Manifest[]> {
  const made = await kustomize(copyOf(name));
  for (const { metadata } of made) expect(metadata?.namespace).toBe(namespace.name);
  objects.unshift(...made);
  return made;
}

/** Makes a pod as the controller of a StatefulSet does. */
function startServer(ordinal: number): Promise<Pod> {
  const { metadata, spec } = find(objects, 'StatefulSet')!;
  const { template, serviceName, volumeClaimTemplates = [] } = spec!;
  const hostname = `${metadata?.name}-${ordinal}`;
  const claims = volumeClaimTemplates
    .map((claim) => claim.metadata!.name!)
    .map((name) => ({ name, persistentVolumeClaim: { claimName: `${name}-${hostname}` } }));
  const volumes = [...template.spec!.volumes!, ...claims];
  return pods.start({ ...template.spec!, hostname, subdomain: serviceName!, volumes });
}

async function startAll(): Promise<void> {
  while (servers.length < 3) servers.push(await startServer(servers.length));
  for (const server of servers) await expect.poll(() => server.probe('readinessProbe'), PATIENTLY).toBe(200);
}

/** Stops the servers, runs the Job, and starts them again with some volumes empty. */
async function restore(name: string, emptied: readonly number[]): Promise<void> {
  expect(await Promise.all(servers.splice(0).map((server) => server.stop()))).toEqual([0, 0, 0]);
  const made = await apply(name);
  expect(made.map(({ kind }) => kind)).toEqual(['ConfigMap', 'Job']);
  const job = find(made, 'Job')!.spec!.template.spec!;
  expect(job.containers[0]?.image).toMatch(/^registry\.example\/zkl:/);
  await outputOf(await pods.start(job));
  for (const ordinal of emptied) rmSync(pods.folderOf(`data-coord-${ordinal}`), { recursive: true });
  await startAll();
}

const zkl = (ordinal: number, ...words: string[]) => servers[ordinal]!.exec('zkl', ...words, '--timeout', '60000');

describe.skipIf(!succeeds('command -v kubectl') || !canRunPods())('pods (need kubectl, bubblewrap, ip)', () => {
  beforeAll(async () => {
    folder = await temporaryDirectory(cleanup);
    const programs = join(folder, 'programs');
    mkdirSync(join(programs, 'bin'), { recursive: true });
    symlinkSync(process.env['CLI_PROGRAM_UNDER_TEST']!, join(programs, 'bin/zkl'));
    symlinkSync(process.env['ZKL_SERVER_PROGRAM']!, join(programs, 'bin/zkl-server'));
    const [makeSecrets = ''] = blocksOf('deploy', 'Start the cluster')[0]!.split('\n');
    await run(['sh', '-c', `programs/bin/${makeSecrets.replaceAll('zkl.coordination', `coord.${namespace.name}`)}`], {
      cwd: folder,
    });
    cpSync(join(ROOT, 'deploy/kubernetes'), copyOf('.'), { recursive: true });
    await run(['bash', '-c', blocksOf('deploy', 'Use another name')[0]!], { cwd: folder });
    edit('cluster/kustomization.yaml', 'coordination', namespace.name);
    await apply('cluster');
    pods = new Pods({ cleanup, folder, namespace, programs, network: await createNetwork(cleanup) });
  });
  beforeEach(({ onTestFailed }) => onTestFailed(() => report(servers.map(({ log }) => log()).join('\n'))));
  afterAll(() => cleanup[Symbol.asyncDispose]());

  it('one alone is alive and not ready; three serve ops, and refuse anyone', async () => {
    const first = await startServer(0);
    servers.push(first);
    await expect.poll(() => first.probe('livenessProbe'), PATIENTLY).toBe(200);
    expect(await first.probe('readinessProbe')).toBe(503);
    await startAll();
    await zkl(0, 'create', '/saved');
    await expect(first.exec('env', 'ZKL_TOKEN_FILE=', 'zkl', 'ls', '/')).rejects.toThrow('NO_AUTH');
  });

  it('the CronJob saves a backup, and keeps seven', async () => {
    const job = find(objects, 'CronJob')!.spec!.jobTemplate.spec!.template.spec!;
    const volume = pods.folderOf('coord-backups');
    const backups = () => readdirSync(volume).filter((name) => name.endsWith('.zklb'));
    await outputOf(await pods.start(job));
    const [first = ''] = backups();
    const older = [1, 2, 3, 4, 5, 6].map((n) => first.replace(/\d{4}(?=-?\d\d-?\d\dT)/, `200${n}`));
    for (const name of older) cpSync(join(volume, first), join(volume, name));
    await zkl(0, 'create', '/saved-later');
    await outputOf(await pods.start(job));
    expect(backups()).toEqual([...older.slice(1), first, expect.any(String)]);
  });

  it('the Job restores the newest backup', async () => {
    await zkl(0, 'create', '/not-saved');
    await restore('restore', [1, 2]);
    expect((await zkl(1, 'ls', '/')).match(/\S*saved\S*/g)).toEqual(['saved', 'saved-later']);
  });

  it('the Job restores from the last survivor, without the volume of the backups', async () => {
    await zkl(2, 'create', '/survived');
    objects.splice(objects.indexOf(find(objects, 'PersistentVolumeClaim')!), 1);
    edit('restore/job.yaml', 'hostname: coord-0', 'hostname: coord-2');
    await restore('survivor', [0, 1]);
    expect(await zkl(0, 'ls', '/')).toContain('survived');
  });
});
