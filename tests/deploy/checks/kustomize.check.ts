/** Runs the manual's kustomize commands against a real API server and its controllers. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { blocksOf, PATIENTLY } from '../support.ts';
import { startKubernetes, type TestKubernetes } from './test-kubernetes.ts';
import { SELECTED_NODE } from './zones.ts';

const APPLY = 'kubectl apply -k deploy/kubernetes/cluster';
const ROLLOUT = 'kubectl rollout status statefulset/zkl';

const [install = '', renew = ''] = blocksOf('kubernetes', 'Without Helm');
const [, backUp = ''] = blocksOf('kubernetes', 'Protect the data');
const restore = blocksOf('restore', 'On Kubernetes');

let cluster: TestKubernetes;

/** Gives the scenes of a suite one cluster with the znode `/saved`. Any of them can run alone. */
function useCluster(...commands: string[]): void {
  const cleanup = new Cleanup();
  beforeAll(async () => {
    cluster = await startKubernetes(cleanup);
    await cluster.type(...commands);
    await cluster.zkl('zkl-0', 'create /saved');
  });
  beforeEach(({ onTestFailed }) => onTestFailed(cluster.reportLogs));
  afterAll(async () => {
    await using _ = cleanup;
    await cluster?.[Symbol.asyncDispose]();
  });
}

async function expectNoRestart(...commands: string[]): Promise<void> {
  const uids = () => cluster.type('kubectl get pod/zkl-{0..2} pvc/zkl-backups -o jsonpath={..metadata.uid}');
  const before = await uids();
  await cluster.type(...commands, ROLLOUT);
  expect(await uids()).toBe(before);
}

const restoreTo = (pod: string) =>
  cluster.type(`sed -i 's/hostname: zkl-.*/hostname: ${pod}/' deploy/kubernetes/restore/job.yaml`);

describe('current manifests', () => {
  useCluster(install);

  it('start: three pods serve, one may be evicted, and bootstrapping is off', async () => {
    await cluster.expectVoters(3);
    await cluster.type(`kubectl wait pdb/zkl --for=jsonpath='{.status.disruptionsAllowed}'=1`);
    expect(await cluster.type('kubectl get configmap zkl-begun -o jsonpath={.data.*}')).toBe('existing');
  });

  it('renewal: each server reloads the certificate', async () => {
    await cluster.type(renew);
    for (const { log } of cluster.servers()) await expect.poll(log, PATIENTLY).toMatch(/"reloaded".*tls/);
  });

  it('an invalid option stops only one pod, and can be reverted', async () => {
    await cluster.type('kubectl set env statefulset/zkl ZKL_TLS_MODE=wrong');
    await expect.poll(() => cluster.pod('zkl-2')?.child.exitCode, PATIENTLY).toBe(2);
    expect(await cluster.zkl('zkl-0', 'ls /')).toContain('saved');
    await cluster.type(APPLY, 'kubectl delete pod zkl-2 --ignore-not-found', ROLLOUT);
    expect(await cluster.zkl('zkl-2', 'status')).toMatch(/3 of 3 (?:servers|voters) are serving/);
  });

  it('lost volume: the server gets its data back', async () => {
    await cluster.type('kubectl exec zkl-1 -- touch /data/old-volume', ...blocksOf('kubernetes', 'A volume is lost'));
    expect(await cluster.type('kubectl exec zkl-1 -- ls /data')).not.toContain('old-volume');
    expect(await cluster.zkl('zkl-1', 'ls / --server 2')).toContain('saved');
  });

  it('restore from a backup, after the loss of all volumes', async () => {
    const listed = await cluster.type(
      `kubectl annotate pvc zkl-backups ${SELECTED_NODE}=a`,
      backUp,
      'kubectl scale deployment/zkl-backups --replicas=1',
      'kubectl rollout status deployment/zkl-backups',
      'kubectl exec deployment/zkl-backups -- ls /backups',
      'kubectl scale deployment/zkl-backups --replicas=0',
    );
    expect(listed).toContain('.zklb');
    await cluster.zkl('zkl-0', 'create /not-saved');
    const empty = await cluster.loseAllVolumes();
    // The Job mounts both volumes, so the manual asks for a pod in the backups' zone.
    const inZone = 'kubectl get pods -l app.kubernetes.io/name=zkl --field-selector spec.nodeName=a';
    await restoreTo(await cluster.type(`${inZone} -o jsonpath={..hostname}`));
    // Run the first commands twice, like an operator who retries after the servers have stopped.
    await cluster.type(...restore[0]!.split('\n').slice(0, 2), ...restore);
    expect((await cluster.zkl('zkl-2', 'ls /')).match(/\S*saved/g)).toEqual(['saved']);
    for (const { log } of empty) expect(log()).not.toContain('"event":"serving"');
  });

  it('restore from the surviving volume after two of three are lost', async () => {
    await restoreTo('zkl-0');
    await cluster.zkl('zkl-0', 'create /survived');
    await cluster.type('kubectl delete pvc data-zkl-1 data-zkl-2 --wait=false', 'kubectl delete pod zkl-1 zkl-2');
    for (const name of ['zkl-1', 'zkl-2'])
      await expect.poll(() => cluster.pod(name)?.log(), PATIENTLY).toContain('not_ready');
    await cluster.type('kubectl wait pod/zkl-0 --for=condition=ready=false --timeout=2m');
    await cluster.type(...restore.map((step) => step.replace('kubernetes/restore', 'kubernetes/survivor')));
    expect(await cluster.zkl('zkl-2', 'ls /')).toContain('survived');
  });
});

describe('the manifests', () => {
  useCluster(install);

  it('adoption: Helm takes over without a restart, and can then upgrade', async () => {
    const image = await cluster.type('kubectl get pod zkl-0 -o jsonpath={.spec.containers[0].image}');
    writeFileSync(join(cluster.folder, 'values.yaml'), `image: ${image}\nexistingSecret: zkl\n`);
    await expectNoRestart(...blocksOf('kubernetes', 'Move to Helm'));
    const before = cluster.servers();
    await cluster.type('helm upgrade zkl deploy/helm/zkl -f values.yaml --wait --set image=registry.example/zkl:next');
    expect(before.map(({ child }) => child.exitCode)).toEqual([0, 0, 0]);
    expect(await cluster.zkl('zkl-2', 'ls /')).toContain('saved');
  });
});
