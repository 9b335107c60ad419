/** Runs one cluster from the output of kustomize. Each test continues from the previous one. */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startApiStandIn, type ApiStandIn } from './api-stand-in.ts';
import { find, kustomize, type Manifest } from './manifests.ts';
import { createNetwork } from './network.ts';
import type { Namespace } from './pod-inputs.ts';
import { canRunPods, Pods, type Pod } from './pods.ts';
import { blocksOf, outputOf, PATIENTLY, report, ROOT, run, succeeds } from './support.ts';

const cleanup = new Cleanup();
const objects: Manifest[] = [];
const servers: Pod[] = [];
let folder: string;
let pods: Pods;
let api: ApiStandIn;

const namespace: Namespace = {
  // Differs from the manifests' namespace, to check that it is configured in only one place.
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

/** Creates a pod as the StatefulSet controller does. */
function startServer(ordinal: number): Promise<Pod> {
  const { metadata, spec } = find(objects, 'StatefulSet')!;
  const { template, serviceName, volumeClaimTemplates = [] } = spec!;
  const hostname = `${metadata?.name}-${ordinal}`;
  const claims = volumeClaimTemplates
    .map((claim) => claim.metadata!.name!)
    .map((name) => ({ name, persistentVolumeClaim: { claimName: `${name}-${hostname}` } }));
  const volumes = [...template.spec!.volumes!, ...claims];
  return pods.start(namespace, { ...template.spec!, hostname, subdomain: serviceName!, volumes });
}

const ready = (server: Pod) =>
  expect.poll(async () => (await server.hasStarted()) && server.probe('readinessProbe'), PATIENTLY).toBe(200);
const loseVolume = (ordinal: number): void =>
  rmSync(pods.folderOf(namespace, `data-coord-${ordinal}`), { recursive: true });

const STAYS = 'this server stays a member';

/** Ends a pod as the kubelet does, and returns the output of its hook. */
async function terminate(server: Pod): Promise<string> {
  const output = await server.preStop();
  expect(await server.stop()).toBe(0);
  return output;
}

/** Creates or deletes pods all at once, as the policy Parallel does. Returns the hooks' output. */
async function scale(replicas: number): Promise<string[]> {
  find(objects, 'StatefulSet')!.spec!.replicas = replicas;
  const outputs = await Promise.all(servers.slice(replicas).map(terminate));
  servers.splice(replicas);
  while (servers.length < replicas) servers.push(await startServer(servers.length));
  for (const server of servers) await ready(server);
  return outputs;
}

/** Stops the servers, runs the Job on the volume of one pod, and deletes the other volumes. */
async function restore(name: string, ordinal: number, replicas = 3): Promise<void> {
  await scale(0);
  const made = await apply(name);
  expect(made.map(({ kind }) => kind)).toEqual(['Job']);
  const job = find(made, 'Job')!.spec!.template.spec!;
  expect(job.containers[0]?.image).toMatch(/^registry\.example\/zkl:/);
  await outputOf(await pods.start(namespace, job, 'coord-restore-x7k2p'));
  for (const other of [0, 1, 2, 3, 4]) if (other !== ordinal) loseVolume(other);
  await scale(replicas);
}

const zkl = (ordinal: number, ...words: string[]) => servers[ordinal]!.exec('zkl', ...words, '--timeout', '60000');

interface Member {
  readonly id: number;
  readonly address: string;
  readonly role: string;
  readonly counts: boolean | null;
}

const members = async () => JSON.parse(await zkl(0, 'members', '--json')) as { membersZxid: string; members: Member[] };
const identityOf = ({ id, address }: Member): string => `${id}=${address}`;
const idOf = async (ordinal: number) =>
  (await members()).members.find(({ address }) => address.startsWith(`coord-${ordinal}.`))!.id;

/** Waits until the first `count` pods are the only members, and each one is a voter that counts. */
async function expectVoters(count: number): Promise<void> {
  const describeMember = ({ address, role, counts }: Member) => `${address.split('.')[0]} ${role} ${counts}`;
  await expect
    .poll(async () => (await members()).members.map(describeMember).sort(), PATIENTLY)
    .toEqual(Array.from({ length: count }, (_, ordinal) => `coord-${ordinal} voter true`));
}

describe.skipIf(!succeeds('command -v kubectl') || !canRunPods())('pods (need kubectl, bubblewrap, ip)', () => {
  beforeAll(async () => {
    folder = await temporaryDirectory(cleanup);
    const programs = join(folder, 'programs');
    mkdirSync(join(programs, 'bin'), { recursive: true });
    symlinkSync(process.env['CLI_PROGRAM_UNDER_TEST']!, join(programs, 'bin/zkl'));
    symlinkSync(process.env['ZKL_SERVER_PROGRAM']!, join(programs, 'bin/zkl-server'));
    const [makeSecrets = ''] = blocksOf('kubernetes', 'Without Helm')[0]!.split('\n');
    await run(['sh', '-c', `programs/bin/${makeSecrets.replaceAll('zkl.coordination', `coord.${namespace.name}`)}`], {
      cwd: folder,
    });
    cpSync(join(ROOT, 'deploy/kubernetes'), copyOf('.'), { recursive: true });
    await run(['bash', '-c', blocksOf('kubernetes', 'Use another name')[0]!], { cwd: folder });
    edit('cluster/kustomization.yaml', 'coordination', namespace.name);
    await apply('cluster');
    const path = join(folder, 'api.socket');
    api = await startApiStandIn(cleanup, { namespace: namespace.name, objects, path });
    const network = await createNetwork(cleanup);
    pods = new Pods({
      cleanup,
      folder,
      programs,
      network,
      api: { path, credentialsOf: (account) => api.credentialsOf(account) },
    });
  });
  beforeEach(({ onTestFailed }) => onTestFailed(() => report(servers.map(({ log }) => log()).join('\n'))));
  afterAll(() => cleanup[Symbol.asyncDispose]());

  it('one pod alone is live but not ready, and three pods serve the caller `ops` but refuse anonymous callers', async () => {
    const first = await startServer(0);
    servers.push(first);
    await expect.poll(() => first.probe('livenessProbe'), PATIENTLY).toBe(200);
    expect(await first.probe('readinessProbe')).toBe(503);
    expect([await first.hasStarted(), namespace.configMap('coord-begun')]).toEqual([false, undefined]);
    await scale(3);
    expect(namespace.configMap('coord-begun')).toEqual({ ZKL_INITIAL_CLUSTER_STATE: 'existing' });
    await zkl(0, 'create', '/saved');
    await expect(first.exec('env', 'ZKL_TOKEN_FILE=', 'zkl', 'ls', '/')).rejects.toThrow('NO_AUTH');
  });

  it('the backup CronJob saves a backup, and keeps the newest seven', async () => {
    const job = find(objects, 'CronJob')!.spec.jobTemplate.spec!.template.spec!;
    const volume = pods.folderOf(namespace, 'coord-backups');
    const backups = () => readdirSync(volume).filter((name) => name.endsWith('.zklb'));
    await outputOf(await pods.start(namespace, job));
    const [first = ''] = backups();
    const older = [1, 2, 3, 4, 5, 6].map((n) => first.replace(/\d{4}(?=-?\d\d-?\d\dT)/, `200${n}`));
    for (const name of older) cpSync(join(volume, first), join(volume, name));
    await zkl(0, 'create', '/saved-later');
    await outputOf(await pods.start(namespace, job));
    expect(backups()).toEqual([...older.slice(1), first, expect.any(String)]);
  });

  it('the restore Job restores the newest backup', async () => {
    await zkl(0, 'create', '/not-saved');
    await restore('restore', 0);
    expect((await zkl(1, 'ls', '/')).match(/\S*saved\S*/g)).toEqual(['saved', 'saved-later']);
  });

  it("the restore Job restores from the only surviving pod's volume, without the volume of the backups", async () => {
    await zkl(2, 'create', '/survived');
    objects.splice(objects.indexOf(find(objects, 'PersistentVolumeClaim')!), 1);
    edit('restore/job.yaml', 'hostname: coord-0', 'hostname: coord-2');
    await restore('survivor', 2);
    expect(await zkl(0, 'ls', '/')).toContain('survived');
  });

  it('scaling the StatefulSet to five gives five voters', async () => {
    await scale(5);
    await expectVoters(5);
  });

  it('a pod that joined keeps its id and its vote when its volume is lost', async () => {
    const before = (await members()).members.map(identityOf);
    expect(await terminate(servers[3]!)).toBe(STAYS);
    loseVolume(3);
    servers[3] = await startServer(3);
    await ready(servers[3]);
    await expectVoters(5);
    expect((await members()).members.map(identityOf)).toEqual(before);
  });

  it('the StatefulSet scales from five to three, although the leader leaves', async () => {
    await zkl(0, 'lead', String(await idOf(4)));
    expect(await scale(3)).not.toContain(STAYS);
    await expectVoters(3);
  });

  it('a rolling restart, and scaling to 0 and back, leave the member list as it is', async () => {
    const { membersZxid } = await members();
    for (const ordinal of [2, 1, 0]) {
      expect(await terminate(servers[ordinal]!)).toBe(STAYS);
      servers[ordinal] = await startServer(ordinal);
      await ready(servers[ordinal]);
    }
    expect(await scale(0)).toEqual([STAYS, STAYS, STAYS]);
    await scale(3);
    expect((await members()).membersZxid).toBe(membersZxid);
  });

  it('the StatefulSet scales from three to one, and the pods wait while the API is down', async () => {
    api.fault = [503, '{}'];
    const scaled = scale(1);
    await expect.poll(() => api.statuses.filter((status) => status === 503).length, PATIENTLY).toBeGreaterThan(3);
    await zkl(0, 'create', '/while-three');
    api.fault = undefined;
    await scaled;
    await expectVoters(1);
    await zkl(0, 'create', '/while-one');
  });

  it('the StatefulSet scales back up, with kept volumes and with a deleted one', async () => {
    loseVolume(1);
    await scale(4);
    const counting = async () => (await members()).members.filter(({ counts }) => counts).map(({ role }) => role);
    await expect.poll(async () => (await counting()).sort().join(), PATIENTLY).toBe('observer,voter,voter,voter');
    expect((await zkl(1, 'ls', '/', '--server', '2')).match(/while-\w+/g)).toEqual(['while-one', 'while-three']);
  });

  it('the restore Job restores from a surviving pod that is not an initial member', async () => {
    const id = await idOf(3);
    edit('restore/job.yaml', 'hostname: coord-2', 'hostname: coord-3');
    edit('cluster/servers.yaml', '3=coord-2', `${id}=coord-3.coord.$(NAMESPACE).svc:7001, 3=coord-2`);
    await apply('cluster');
    await restore('survivor', 3, 4);
    await expectVoters(4);
    expect(await zkl(0, 'ls', '/')).toContain('while-one');
  });
});
