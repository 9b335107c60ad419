/** Checks that the chart ends its own bootstrap. Each scene has a control plane of its own. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { VERSION } from '@zkl/server';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { PREVIOUS_RELEASE, ReleaseSource } from '../../upgrade/release-source.ts';
import type { Data } from '../pod-inputs.ts';
import { blocksOf, PATIENTLY, ROOT } from '../support.ts';
import { startApplication } from './application.ts';
import { NAMESPACE, startKubernetes, type TestKubernetes } from './test-kubernetes.ts';

const RELEASE = 'zkl deploy/helm/zkl -f values.yaml';
const ROLLOUT = 'kubectl rollout status statefulset/zkl --timeout=4m';
const BEGUN = 'kubectl get configmap zkl-begun --ignore-not-found -o jsonpath={.data.*}';

const manual = (heading: string, language?: string) => blocksOf('kubernetes', heading, language);

/** Runs after the hooks that the test adds later, such as the one that deletes its application. */
function cleanupOfTest(): Cleanup {
  const cleanup = new Cleanup();
  onTestFinished(() => cleanup[Symbol.asyncDispose]());
  return cleanup;
}

async function prepare(images?: Data): Promise<TestKubernetes> {
  const cleanup = cleanupOfTest();
  const cluster = await startKubernetes(cleanup, images);
  cleanup.add(() => cluster[Symbol.asyncDispose]());
  onTestFailed(cluster.reportLogs);
  writeFileSync(join(cluster.folder, 'values.yaml'), manual('Install', 'yaml')[0]!);
  await cluster.type(
    `kubectl create namespace ${NAMESPACE}`,
    `kubectl config set-context --current --namespace ${NAMESPACE}`,
    'kubectl create namespace shop',
    'kubectl create serviceaccount billing -n shop',
  );
  return cluster;
}

/** Builds the programs of the previous release, and returns the directory for /opt/zkl. */
async function previousImage(): Promise<string> {
  const cleanup = cleanupOfTest();
  const source = await ReleaseSource.of(PREVIOUS_RELEASE.commit);
  cleanup.add(() => source.remove());
  const folder = await temporaryDirectory(cleanup);
  mkdirSync(join(folder, 'bin'));
  for (const [name, program] of Object.entries({ cli: 'zkl', server: 'zkl-server' }))
    symlinkSync(await source.program(name, `packages/${name}/src/bin/${program}.ts`), join(folder, 'bin', program));
  return folder;
}

it('without --wait: one lost volume is refilled, and after the loss of all the pods wait for a restore', async () => {
  const cluster = await prepare();
  await cluster.type(`helm install ${RELEASE}`, ROLLOUT);
  expect(await cluster.type(BEGUN)).toBe('existing');
  await cluster.zkl('zkl-0', 'create /saved');

  await cluster.type(...manual('A volume is lost'));
  await cluster.expectVoters(3);
  expect(await cluster.zkl('zkl-1', 'ls / --server 2')).toContain('saved');

  await cluster.type(manual('Protect the data')[1]!);
  const empty = await cluster.loseAllVolumes();
  await cluster.type(...manual('Restore'));
  for (const { log } of empty) expect(log()).not.toContain('"event":"serving"');
  await cluster.expectVoters(3);
  expect(await cluster.zkl('zkl-2', 'ls /')).toContain('saved');
});

it('helm template: the pods wait after the loss of all volumes, until the command in the notes is run', async () => {
  const cluster = await prepare();
  await cluster.type(`helm template ${RELEASE} | kubectl apply -f -`, ROLLOUT);
  await cluster.zkl('zkl-0', 'create /old');
  await cluster.loseAllVolumes();

  const notes = await cluster.type(`helm install ${RELEASE} --dry-run=client`);
  await cluster.type(/kubectl delete configmap.*/.exec(notes)![0], 'kubectl delete pod zkl-{0..2}', ROLLOUT);
  await cluster.expectVoters(3);
  expect(await cluster.zkl('zkl-0', 'ls /')).not.toContain('old');
  expect(await cluster.type(BEGUN)).toBe('existing');

  await cluster.type('kubectl delete secret zkl zkl-authority', 'kubectl delete job zkl-setup');
  await cluster.type(`helm template ${RELEASE} --show-only templates/setup.yaml | kubectl apply -f -`);
  const setupLog = () => cluster.type('kubectl logs job/zkl-setup');
  await expect.poll(setupLog, PATIENTLY).toContain('Restore zkl-authority from your copy');
  expect(await cluster.type('kubectl get secrets -o name')).toBe('');
});

it('previous release: a lock is held throughout the upgrade and its rollback', async () => {
  const image = `zkl:${PREVIOUS_RELEASE.name}.0`;
  const cluster = await prepare({ [image]: await previousImage() });
  await cluster.type(
    `git -C '${ROOT}' archive --prefix=previous/ ${PREVIOUS_RELEASE.commit}:deploy/helm/zkl | tar -x`,
    `helm install zkl ./previous -f values.yaml --set image=${image} --wait`,
    manual('Install')[0]!.replace(/^helm install .*/, ''),
  );
  const events = await startApplication(cluster, 'holder');
  const expectRelease = async (version: string): Promise<void> => {
    await cluster.expectVoters(3);
    expect(await cluster.zkl('zkl-0', '--version')).toContain(version);
    expect(await cluster.type(BEGUN)).toBe('existing');
  };
  await expectRelease(PREVIOUS_RELEASE.name);

  await cluster.type(`helm upgrade ${RELEASE} --wait`);
  await expectRelease(VERSION);

  await cluster.type('helm rollback zkl 1 --wait');
  await expectRelease(PREVIOUS_RELEASE.name);
  expect(await cluster.type('kubectl exec zkl-0 -- printenv ZKL_INITIAL_CLUSTER_STATE')).toBe('existing');
  expect([events('acquired').length, events('lost')]).toEqual([1, []]);
});
