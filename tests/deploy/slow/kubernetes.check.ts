/** Runs the manual's Kubernetes commands against a real API server and its controllers. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.js';
import { createNetwork } from '../network.js';
import { blocksOf, PATIENTLY, report, ROOT } from '../support.js';
import { podApi, startControlPlane, type Shell } from './control-plane.js';
import { PodRunner } from './pod-runner.js';
import { need, PACKED } from './prepare.js';

const cleanup = new Cleanup();
let folder: string;
let shell: Shell;
let runner: PodRunner;
let stopRunner: (() => Promise<void>) | undefined;

/**
 * Runs each command line, and returns all output. `kubectl exec` is emulated, since there is no
 * kubelet.
 */
async function type(...blocks: string[]): Promise<string> {
  const printed: string[] = [];
  for (const line of blocks.join('\n').split('\n')) {
    const [, name, command = ''] = /^kubectl exec (?:deployment\/)?(\S+) -- (.*)/.exec(line) ?? [];
    const pod = name === undefined ? undefined : [...runner.running].find(([one]) => one.startsWith(name))![1];
    printed.push(
      await (pod?.exec('sh', '-c', command) ?? shell(line.replace(' apply ', ' apply --warnings-as-errors '))),
    );
  }
  return printed.join('\n');
}

const inPod = (ordinal: number, command: string) => type(`kubectl exec zkl-${ordinal} -- ${command}`);

const STAYS = 'this server stays a member';
const ALL_SERVE = /3 of 3 (?:servers|voters) are serving/;

async function voters(): Promise<string[]> {
  const { members } = JSON.parse(await inPod(0, 'zkl members --json')) as { members: Record<string, string>[] };
  return members.flatMap(({ role, address = '' }) => (role === 'voter' ? address.split('.', 1) : [])).sort();
}

async function allHaveReloaded(what: string): Promise<void> {
  for (const ordinal of [0, 1, 2])
    await expect.poll(runner.running.get(`zkl-${ordinal}`)!.log, PATIENTLY).toMatch(new RegExp(`"reloaded".*${what}`));
}

beforeAll(async () => {
  need('bwrap', 'curl');
  folder = await temporaryDirectory(cleanup);
  cpSync(join(ROOT, 'deploy/kubernetes'), join(folder, 'deploy/kubernetes'), { recursive: true });
  const network = await createNetwork(cleanup);
  shell = await startControlPlane(cleanup, folder, network);
  const api = podApi(cleanup, folder, network, shell, 'coordination');
  runner = new PodRunner(shell, 'coordination', { cleanup, folder, network, programs: PACKED, api });
  stopRunner = runner.run();
});
beforeEach(({ onTestFailed }) =>
  onTestFailed(() => runner.running.forEach(({ log }, name) => report(`${name}: ${log().slice(-2000)}`))),
);
afterAll(async () => {
  await using _ = cleanup;
  await stopRunner?.();
});

it("the manual's commands start a cluster of three on Kubernetes", async () => {
  expect(await type(...blocksOf('deploy', 'Start the cluster'))).toMatch(ALL_SERVE);
  await shell(`kubectl wait pdb/zkl --for=jsonpath='{.status.disruptionsAllowed}'=1`);
});

it('the test namespace enforces the restricted pod security standard', async () => {
  await expect(shell('kubectl run plain --image=zkl')).rejects.toThrow('violates PodSecurity');
});

it("the manual's commands give an application access to the cluster", async () => {
  const heading = 'Add an application';
  const [makeToken = '', handOut = ''] = blocksOf('deploy', heading);
  const caller = /^ +billing: .*/m.exec(await type(makeToken))![0];
  const grant = blocksOf('deploy', heading, 'yaml')[0]!.split('\n').at(-1);
  const file = join(folder, 'secrets/policy.yaml');
  const policy = readFileSync(file, 'utf8');
  writeFileSync(file, policy.replace('callers:', `$&\n${caller}`).replace('grants:', `$&\n${grant}`));
  await type('kubectl create namespace shop', handOut);
  await allHaveReloaded('policy');

  // Run the application in a server's pod, with the files from the application's own Secret.
  const program = `const { createClient } = require('/opt/zkl');
    const files = ${await shell(`kubectl get secret zkl-client -n shop -o jsonpath='{.data}'`)};
    for (const name in files) fs.writeFileSync('/dev/shm/' + name, atob(files[name]));
    ${blocksOf('deploy', heading, 'js')[0]!.replaceAll("'/zkl/", "'/dev/shm/")}
    client.create('/invoice').then(() => client.close());`;
  await runner.running.get('zkl-0')!.exec('node', '--eval', program);
  expect(await inPod(1, 'zkl ls /billing')).toBe('invoice');
});

it('a renewed certificate is reloaded, and a rolling restart stops each pod cleanly', async () => {
  await type(...blocksOf('deploy', 'Renew the certificate'));
  await allHaveReloaded('tls');
  const before = [...runner.running.values()];
  await type('kubectl rollout restart statefulset/zkl', 'kubectl rollout status statefulset/zkl');
  expect(before.map(({ child }) => child.exitCode)).toEqual([0, 0, 0]);
  expect(await inPod(0, 'zkl status')).toMatch(ALL_SERVE);
  expect([...runner.hooks.values()]).toEqual([STAYS, STAYS, STAYS]);
});

it("the servers' service account may read its StatefulSet, and nothing else", async () => {
  const asServer = (words: string) => shell(`kubectl ${words} --as system:serviceaccount:coordination:zkl`);
  await asServer('get statefulset/zkl');
  for (const words of ['get statefulsets', 'get secret/zkl', 'scale statefulset/zkl --replicas=3'])
    await expect(asServer(words)).rejects.toThrow('forbidden');
});

it("the manual's commands scale to five, and the hook removes two servers in a scale-down", async () => {
  const [scaleUp = ''] = blocksOf('deploy', 'Scale');
  await type(scaleUp);
  await expect.poll(voters, PATIENTLY).toEqual(['zkl-0', 'zkl-1', 'zkl-2', 'zkl-3', 'zkl-4']);
  await type(scaleUp.replace('--replicas=5', '--replicas=3'));
  await expect.poll(() => runner.running.size, PATIENTLY).toBe(3);
  for (const name of ['zkl-3', 'zkl-4']) expect(runner.hooks.get(name)).not.toMatch(/stays a member|Error/);
  expect(await voters()).toEqual(['zkl-0', 'zkl-1', 'zkl-2']);
  expect(await inPod(0, 'zkl status')).toMatch(ALL_SERVE);
  await shell('kubectl delete pvc data-zkl-3 data-zkl-4');
});

it('an invalid option stops only one pod, and can be reverted', async () => {
  await shell('kubectl set env statefulset/zkl ZKL_TLS_MODE=wrong');
  await expect.poll(() => runner.running.get('zkl-2')?.child.exitCode, PATIENTLY).toBe(2);
  expect(await inPod(0, 'zkl ls /billing')).toBe('invoice');
  await type('kubectl apply -k deploy/kubernetes/cluster', 'kubectl delete pod zkl-2 --ignore-not-found');
  await shell('kubectl rollout status statefulset/zkl');
  expect(await inPod(2, 'zkl status')).toMatch(ALL_SERVE);
});

it("the manual's commands replace a lost volume, and the server gets its data back", async () => {
  await inPod(1, 'touch /data/old-volume');
  await type(...blocksOf('troubleshoot', 'A volume is lost'));
  expect(await inPod(1, 'ls /data')).not.toContain('old-volume');
  expect(await inPod(1, 'zkl ls /billing --server 2')).toBe('invoice');
});

it("the manual's commands save a backup and restore it", async () => {
  expect(await type(...blocksOf('deploy', 'Access the backups'))).toContain('.zklb');
  await inPod(0, 'zkl create /billing/not-saved');
  const steps = blocksOf('restore', 'On Kubernetes');
  // Run the first commands twice, like an operator who retries after the servers have stopped.
  await type(...steps[0]!.split('\n').slice(0, 2), ...steps);
  expect(await inPod(2, 'zkl ls /billing')).toBe('invoice');
});

it('the cluster is restored from the surviving volume after two of three are lost', async () => {
  await inPod(0, 'zkl create /billing/survived');
  await type('kubectl delete pvc data-zkl-1 data-zkl-2 --wait=false', 'kubectl delete pod zkl-1 zkl-2');
  for (const name of ['zkl-1', 'zkl-2'])
    await expect.poll(() => runner.running.get(name)?.log(), PATIENTLY).toContain('not_ready');
  await type('kubectl wait pod/zkl-0 --for=condition=ready=false --timeout=2m');
  const steps = blocksOf('restore', 'On Kubernetes');
  await type(...steps.map((step) => step.replace('kubernetes/restore', 'kubernetes/survivor')));
  expect(await inPod(2, 'zkl ls /billing')).toBe('invoice\nsurvived');
});
