/**
 * Runs the manual's Helm commands against a real API server and its controllers. Each scene starts
 * and ends with a serving release `zkl`, so any of them can run alone.
 */
import { X509Certificate } from 'node:crypto';
import { appendFileSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { IPersistentVolumeClaim, ISecret } from 'kubernetes-models/v1';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { BRIDGE_ADDRESS } from '../network.ts';
import { blocksOf, kill, PATIENTLY, start } from '../support.ts';
import { startApplication, type Events } from './application.ts';
import { need, PATH } from './prepare.ts';
import { NAMESPACE, startKubernetes, type TestKubernetes } from './test-kubernetes.ts';
import { SELECTED_NODE } from './zones.ts';

const SECRETS = `/api/v1/namespaces/${NAMESPACE}/secrets`;
const CLAIMS = `/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims`;
const RCLONE_ENV = `RCLONE_S3_PROVIDER=Rclone
RCLONE_S3_ENDPOINT=http://${BRIDGE_ADDRESS}:9000
RCLONE_S3_ACCESS_KEY_ID=test
RCLONE_S3_SECRET_ACCESS_KEY=only-for-this-test
`;

const manual = (heading: string, language?: string) => blocksOf('kubernetes', heading, language);
const [install = ''] = manual('Install');
const [protect = '', backUp = ''] = manual('Protect the data');
const [restore = '', restart = ''] = manual('Restore');
const upgrade = /^helm upgrade .*/m.exec(protect)![0];

/** Prints what a client without TLS can do. Its argument is a server's address. */
const KAZOO = `import sys
from kazoo.client import KazooClient
client = KazooClient(sys.argv[1])
client.start(60)
def attempt(call, *arguments):
    try: print(call(*arguments))
    except Exception as error: print(type(error).__name__)
attempt(client.create, '/kafka')
attempt(client.get_children, '/billing')
attempt(client.create, '/other')
client.stop()`;

const cleanup = new Cleanup();
let cluster: TestKubernetes;

const secret = async (name: string) => (await cluster.api<ISecret>('GET', `${SECRETS}/${name}`)).data!;
const bucket = (): string => join(cluster.folder, 's3/my-bucket');

function startS3(): void {
  mkdirSync(bucket(), { recursive: true });
  const words = `rclone serve s3 s3 --addr ${BRIDGE_ADDRESS}:9000 --auth-key test,only-for-this-test`.split(' ');
  const server = start([...cluster.network.enter, ...words], {
    cwd: cluster.folder,
    env: { PATH, HOME: cluster.folder },
  });
  cleanup.add(() => kill(server));
  writeFileSync(join(cluster.folder, 'rclone.env'), RCLONE_ENV);
}

/** Waits until each server presents a certificate that expires in this many days. */
async function expectCertificateDays(days: number): Promise<void> {
  for (const { address } of cluster.servers()) {
    const daysLeft = async () => {
      const { validTo } = new X509Certificate(await cluster.type(`openssl s_client ${address}:7001 </dev/null`));
      return Math.round((Date.parse(validTo) - Date.now()) / 86_400_000);
    };
    await expect.poll(daysLeft, { ...PATIENTLY, interval: 2000 }).toBe(days);
  }
}

/** Replaces the servers' certificate with one from the same CA that is due for renewal. */
async function shortenCertificate(): Promise<void> {
  for (const [folder, name] of Object.entries({ secrets: 'zkl', authority: 'zkl-authority' })) {
    mkdirSync(join(cluster.folder, folder));
    for (const [file, content] of Object.entries(await secret(name)))
      writeFileSync(join(cluster.folder, folder, file), content, { encoding: 'base64', mode: 0o600 });
  }
  await cluster.type(
    'zkl cert cluster --renew --days 20',
    'kubectl create secret generic zkl --from-file=secrets --dry-run=client -o json >patch.json',
    'kubectl patch secret zkl --patch-file patch.json',
  );
  await expectCertificateDays(20);
}

async function expectResumed(events: Events): Promise<void> {
  await expect.poll(() => events('acquired'), PATIENTLY).toHaveLength(2);
  const [before, after] = events('acquired').map(BigInt);
  expect(after).toBeGreaterThan(before!);
  expect([events('flag'), events('migration')]).toEqual([['on'], ['v1']]);
}

const nodeOf = (pod: string) => cluster.type(`kubectl get pod ${pod} -o jsonpath={.spec.nodeName}`);
const dataClaims = () => cluster.type('kubectl get pvc -l app.kubernetes.io/name=zkl -o jsonpath={..metadata.uid}');

/** Replaces the backup volume by an empty one in the zone of a node. */
async function moveBackupsTo(node: string): Promise<void> {
  const { metadata, spec } = await cluster.api<IPersistentVolumeClaim>('GET', `${CLAIMS}/zkl-backups`);
  await cluster.type('kubectl delete pod -l app.kubernetes.io/name=zkl-bind', 'kubectl delete pvc zkl-backups');
  const kept = Object.entries(metadata!.annotations!).filter(([key]) => !key.includes('kubernetes.io/'));
  const annotations = { ...Object.fromEntries(kept), [SELECTED_NODE]: node };
  await cluster.api('POST', CLAIMS, {
    metadata: { name: 'zkl-backups', labels: metadata!.labels, annotations },
    spec: { accessModes: spec!.accessModes, resources: spec!.resources },
  });
}

/** Runs a restore from the backup volume, which is in the zone of `pod`, and checks its result. */
async function expectRestoreInZoneOf(pod: string, steps: () => Promise<unknown>): Promise<void> {
  const events = await startApplication(cluster, `beside-${pod}`);
  expect(new Set(await Promise.all(['zkl-0', 'zkl-1', 'zkl-2'].map(nodeOf))).size).toBe(3);
  await moveBackupsTo(await nodeOf(pod));
  await cluster.type(backUp);
  await cluster.zkl('zkl-0', 'create /not-saved');
  await steps();
  await cluster.expectVoters(3);
  expect(await cluster.zkl('zkl-2', 'ls /')).not.toContain('not-saved');
  await expectResumed(events);
}

function uninstallAfterwards(release: string): void {
  onTestFinished(() => cluster.type(`helm uninstall ${release}`).then(() => undefined));
}

beforeAll(async () => {
  need('openssl');
  cluster = await startKubernetes(cleanup);
  startS3();
  await cluster.type('kubectl create namespace shop', 'kubectl create serviceaccount billing -n shop');
  const addValues = (heading: string) =>
    appendFileSync(join(cluster.folder, 'values.yaml'), `${manual(heading, 'yaml')[0]}\n`);
  addValues('Install');
  await cluster.type(install);
  addValues('Protect the data');
  await cluster.type(protect);
});
beforeEach(({ onTestFailed }) => onTestFailed(cluster.reportLogs));
afterAll(async () => {
  await using _ = cleanup;
  await cluster?.[Symbol.asyncDispose]();
});

it('install: an application connects with the settings in the notes, and has only its grant', async () => {
  await cluster.expectVoters(3);
  await startApplication(cluster, 'first');
  await expect(cluster.type('kubectl exec -n shop first -- zkl create /other')).rejects.toThrow('NO_AUTH');
  const anonymous = 'kubectl exec -n shop first -- env ZKL_TOKEN_FILE= zkl ls /billing';
  await expect(cluster.type(anonymous)).rejects.toThrow('NO_AUTH');
});

it('rights: pods must be restricted, and the service accounts have only what they need', async () => {
  await expect(cluster.type('kubectl run plain --image=zkl')).rejects.toThrow('violates PodSecurity');
  const as = (account: string, words: string) =>
    cluster.type(`kubectl ${words} --as system:serviceaccount:${NAMESPACE}:${account}`);
  await as('zkl', 'get statefulset/zkl');
  for (const words of [
    'get statefulsets',
    'get secret/zkl',
    'scale statefulset/zkl --replicas=3',
    'create configmap other',
    'delete configmap zkl-begun',
  ])
    await expect(as('zkl', words)).rejects.toThrow('forbidden');
  await expect(as('zkl-renew', 'get secret/zkl-rclone')).rejects.toThrow('forbidden');
  for (const account of ['zkl-renew', 'zkl-setup'])
    await expect(as(account, 'create secret generic other')).rejects.toThrow('forbidden');
});

it('two releases in a namespace have separate data and credentials', async () => {
  await cluster.type('helm install second deploy/helm/zkl --set image=zkl --wait');
  await cluster.expectVoters(3, 'second-zkl');
  await cluster.zkl('second-zkl-0', 'create /only-second');
  const [first, second] = [await secret('zkl'), await secret('second-zkl')];
  for (const key of ['ca.pem', 'ops.token', 'peer.secret']) expect(second[key]).not.toBe(first[key]);
  await cluster.type(
    'helm uninstall second',
    'kubectl wait pod -l app.kubernetes.io/name=second-zkl --for=delete --timeout=2m',
  );
  expect(await cluster.zkl('zkl-0', 'ls /')).not.toContain('only-second');
});

it('upgrade, 3 to 5 to 3 pods, rollback and renewal, with one lock held throughout', async () => {
  const events = await startApplication(cluster, 'holder');
  const holder = await cluster.zkl('zkl-0', 'ls /billing/holder/lock');
  const secrets = await secret('zkl');
  const restartAll = async (command: string) => {
    const before = cluster.servers();
    await cluster.type(command);
    expect(before.map(({ child }) => child.exitCode)).toEqual([0, 0, 0]);
    for (const ordinal of [0, 1, 2])
      expect(cluster.runner.hooks.get(`${NAMESPACE}/zkl-${ordinal}`)).toBe('this server stays a member');
  };

  const next = `${upgrade} --set image=registry.example/zkl:next,policy.grants[0].allow={admin}`;
  await restartAll(next);
  expect((await secret('zkl'))['policy.yaml']).not.toBe(secrets['policy.yaml']);
  await cluster.type(`${next} --set replicas=5`);
  await cluster.expectVoters(5);
  await cluster.type(next, 'kubectl wait pod/zkl-3 pod/zkl-4 --for=delete --timeout=2m');
  await cluster.expectVoters(3);
  await restartAll('helm rollback zkl 1 --wait');
  expect(await cluster.type('kubectl exec zkl-0 -- printenv ZKL_INITIAL_CLUSTER_STATE')).toBe('existing');
  expect(await secret('zkl')).toEqual(secrets);

  await shortenCertificate();
  await cluster.type(
    'kubectl create job renew-now --from=cronjob/zkl-renew',
    'kubectl wait job/renew-now --for=condition=complete --timeout=4m',
  );
  await expectCertificateDays(365);
  const anyText: unknown = expect.any(String);
  expect(await secret('zkl')).toEqual({ ...secrets, 'server.pem': anyText, 'server.key': anyText });

  // A new connection with the application's old CA.
  expect(await cluster.type('kubectl exec -n shop holder -- zkl ls /billing/holder/lock')).toBe(holder);
  expect([events('acquired').length, events('lost')]).toEqual([1, []]);
  await cluster.type(upgrade);
});

it('drain: a node with two of five servers is drained, and a lock is held throughout', async () => {
  const [drain = '', uncordon = ''] = manual('Node maintenance');
  await cluster.type(`${upgrade} --set replicas=5`);
  await cluster.expectVoters(5);
  const nodes = await Promise.all([0, 1, 2, 3, 4].map((ordinal) => nodeOf(`zkl-${ordinal}`)));
  const node = nodes.find((one, at) => nodes.indexOf(one) < at)!;
  // No controller would replace the application's pod, so it must run elsewhere.
  await cluster.type(`kubectl cordon ${node}`);
  const events = await startApplication(cluster, 'drained');
  await cluster.type(`${drain.replace('NODE', node)} --timeout=3m`);
  const ready = () => cluster.type('kubectl get statefulset zkl -o jsonpath={.status.readyReplicas}');
  await expect.poll(ready, PATIENTLY).toBe('3');
  await cluster.type(`kubectl wait pdb/zkl --for=jsonpath='{.status.disruptionsAllowed}'=0`);
  await cluster.type('kubectl exec -n shop drained -- zkl create /billing/drained/meanwhile');
  await cluster.type(uncordon.replace('NODE', node));
  await cluster.expectVoters(5);
  await cluster.type(upgrade, 'kubectl wait pod/zkl-3 pod/zkl-4 --for=delete --timeout=2m');
  await cluster.expectVoters(3);
  expect([events('acquired').length, events('lost')]).toEqual([1, []]);
});

it('one replica: it grows to three with a lock held, is restored, and admits kazoo without TLS', async () => {
  const ofSolo = (command: string) =>
    command.replaceAll(/(?<=(?:install|upgrade) )zkl/g, 'solo').replace('values.yaml', 'solo.yaml');
  const values = ['Install', 'One replica'].map((heading) => manual(heading, 'yaml')[0]);
  writeFileSync(join(cluster.folder, 'solo.yaml'), values.join('\n'));
  await cluster.type(ofSolo(install).replace('secret zkl', 'secret solo-zkl').replace('zkl-ca', 'solo-zkl-ca'));
  uninstallAfterwards('solo');
  const events = await startApplication(cluster, 'alone', 'solo');
  await cluster.type(backUp.replace('zkl-backup', 'solo-zkl-backup'));

  const first = cluster.pod('solo-zkl-0');
  const grown = (command: string) => `${ofSolo(command)} --set replicas=3,bootstrap=false`;
  await cluster.type(grown(upgrade));
  await cluster.expectVoters(3, 'solo-zkl');
  expect(cluster.pod('solo-zkl-0')).toBe(first);
  expect([events('acquired').length, events('lost')]).toEqual([1, []]);
  await expect(cluster.type(`${grown(upgrade)},initialMembers=3`)).rejects.toThrow('are forbidden');

  // The backup is from before the growth, so it does not list the other two servers.
  await cluster.zkl('solo-zkl-0', 'create /not-saved');
  await cluster.type(grown(restore), grown(restart));
  await cluster.expectVoters(3, 'solo-zkl');
  expect(await cluster.zkl('solo-zkl-2', 'ls /')).not.toContain('not-saved');
  await expectResumed(events);

  writeFileSync(join(cluster.folder, 'zookeeper.yaml'), manual("ZooKeeper's clients", 'yaml')[0]!);
  await cluster.type(`${grown(upgrade)} -f zookeeper.yaml`);
  const { address } = cluster.pod('solo-zkl-1')!;
  writeFileSync(join(cluster.folder, 'client.py'), KAZOO);
  expect(await cluster.type(`/usr/bin/python3 client.py ${address}:7001`)).toBe('/kafka\nNoAuthError\nNoAuthError');
  const token = atob((await secret('solo-zkl'))['ops.token']!).trim();
  const url = `http://${address}:7001/zkl.v1.AuthService/WhoAmI`;
  const withToken = `curl --noproxy '*' -s -H 'authorization: Bearer ${token}' --json '{}' ${url}`;
  expect(await cluster.type(withToken)).toContain('sent in plaintext');
  expect(await cluster.type('kubectl exec solo-zkl-1 -- printenv ZKL_TLS_PEERS')).toBe('required');
});

it('invalid policy: Helm fails, the log says why, and the Secret is unchanged', async () => {
  const before = await secret('zkl');
  await expect(cluster.type(`${upgrade} --set policy.grants[0].to=misspelt`)).rejects.toThrow('zkl-setup');
  expect(await cluster.type('kubectl logs job/zkl-setup')).toContain('misspelt');
  expect(await secret('zkl')).toEqual(before);
  await cluster.type(upgrade);
});

it('reinstall: the data, the backup volume and the credentials are kept', async () => {
  await cluster.zkl('zkl-0', 'create /kept');
  const kept = async () => [await secret('zkl'), await cluster.type('kubectl get pvc -o jsonpath={..uid}')];
  const before = await kept();
  await cluster.type('helm uninstall zkl', 'kubectl wait pod -l app.kubernetes.io/name=zkl --for=delete --timeout=2m');
  await cluster.type(/^helm install .*/m.exec(install)![0]);
  await cluster.expectVoters(3);
  expect(await cluster.zkl('zkl-2', 'ls /')).toContain('kept');
  expect(await kept()).toEqual(before);
});

it("restore with the backups in zkl-0's zone: Helm times out, and both commands are repeated", async () => {
  const claims = await dataClaims();
  await expectRestoreInZoneOf('zkl-0', async () => {
    // The restore waits 20 s for the old sessions.
    await expect(cluster.type(restore.replace('15m', '19s'))).rejects.toThrow('UPGRADE FAILED');
    await cluster.type(restore);
    expect(await cluster.type('kubectl get pods -l app.kubernetes.io/name=zkl -o name')).toBe('');
    await cluster.type(restart, restart);
  });
  expect(await dataClaims()).toBe(claims);
  const oldData = () => cluster.type('kubectl exec zkl-1 -- ls /data');
  expect(await oldData()).toMatch(/^zkl\.before-2/m);
  await cluster.type(manual('The old data')[0]!.replace('zkl-0', 'zkl-1'));
  expect(await oldData()).toBe('lost+found\nzkl');
});

it("restore with the backups in zkl-1's zone: without restore.setAside, no server stops", async () => {
  await expectRestoreInZoneOf('zkl-1', async () => {
    await expect(cluster.type(restore.replace(/,restore.setAside=.*/, ''))).rejects.toThrow('needs restore.setAside');
    await cluster.expectVoters(3);
    await cluster.type(restore, restart);
  });
});

it("restore with the backups in zkl-2's zone: it stops after one pod was set aside, and is repeated", async () => {
  // As with GitOps, the name stays the same.
  const named = restore.replace(/setAside=.*/, 'setAside=same');
  await expectRestoreInZoneOf('zkl-2', async () => {
    const node = await nodeOf('zkl-1');
    await cluster.type(`kubectl cordon ${node}`);
    await expect(cluster.type(named.replace('15m', '75s'))).rejects.toThrow('zkl-set-aside-1');
    await cluster.type(`kubectl uncordon ${node}`, named, restart);
  });
  for (const pod of ['zkl-1', 'zkl-2'])
    expect(await cluster.type(`kubectl exec ${pod} -- ls /data/zkl.before-same`)).toContain('meta');
});

it('restore from a survivor other than the first pod keeps its latest write', async () => {
  await cluster.zkl('zkl-1', 'create /survived');
  const node = await nodeOf('zkl-0');
  // One volume is lost, and a scale-down has left another.
  await cluster.type(
    `${upgrade} --set replicas=4`,
    `${upgrade} --set replicas=0`,
    'kubectl delete job zkl-restore --ignore-not-found',
    'kubectl delete pvc data-zkl-0',
    'kubectl delete pvc data-zkl-4 --ignore-not-found',
  );
  await cluster.type(restore.replace('=volume', '=survivor,restore.pod=1'));
  const jobs = (await cluster.type('helm get hooks zkl')).match(/(?<=name: zkl-)set-aside-\d+/g);
  expect(jobs).toEqual(['set-aside-2', 'set-aside-3']);
  // The scheduler could put the new volume on the only node that another pod can use.
  await cluster.api('POST', CLAIMS, {
    metadata: {
      name: 'data-zkl-0',
      labels: { 'app.kubernetes.io/name': 'zkl' },
      annotations: { [SELECTED_NODE]: node },
    },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Gi' } } },
  });
  await cluster.type(restart);
  await cluster.expectVoters(3);
  expect(await cluster.zkl('zkl-0', 'ls /')).toContain('survived');
});

it('lost namespace: the application waits for the data from S3, keeps its flag, and gets a higher token', async () => {
  const events = await startApplication(cluster, 'survivor');
  await cluster.type(backUp);
  expect(readdirSync(join(bucket(), 'zkl'))).toContainEqual(expect.stringMatching(/\.zklb$/));
  await cluster.type(`kubectl delete namespace ${NAMESPACE}`);
  // The recovery may happen on another machine.
  await cluster.type('kubectl config set-context --current --namespace default');

  await cluster.type(...manual('Recover a lost namespace'));
  // Give the empty servers the chance to bootstrap, as a slow operator would.
  for (const name of ['zkl-0', 'zkl-1', 'zkl-2'])
    await expect.poll(() => cluster.pod(name)?.log(), PATIENTLY).toContain('not_ready');
  const empty = cluster.servers();
  await cluster.type(restore.replace('=volume', '=remote'));
  for (const { log } of empty) expect(log()).not.toContain('"event":"serving"');
  expect([events('acquired').length, events('lost').length]).toEqual([1, 1]);

  await cluster.type(restart);
  await cluster.type(`kubectl config set-context --current --namespace ${NAMESPACE}`);
  await cluster.expectVoters(3);
  await expectResumed(events);
  await cluster.zkl('zkl-0', `set /billing/survivor/flag '"changed"'`);
  await expect.poll(() => events('flag'), PATIENTLY).toEqual(['on', 'changed']);
});
