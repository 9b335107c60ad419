import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { vi } from 'vitest';
import type { Cleanup } from '../../support/cleanup.ts';
import { BRIDGE_ADDRESS, type Network } from '../network.ts';
import { kill, PATIENTLY, ROOT, run, start } from '../support.ts';
import { need, PATH } from './prepare.ts';

/** Runs a script whose `kubectl` and `helm` reach the API server. */
export type Shell = (script: string) => Promise<string>;

/** Calls the API server as its administrator, without the cost of a process. */
export type Api = <Result>(method: string, path: string, body?: object) => Promise<Result>;

/** Without `cronjob`, so that the time of day plays no part. The checks create those Jobs. */
const CONTROLLERS = [
  ...['statefulset', 'job', 'deployment', 'replicaset', 'disruption', 'ttl-after-finished'],
  ...['namespace', 'serviceaccount', 'root-ca-cert-publisher', 'garbagecollector', 'pvc-protection'],
  'persistentvolume-binder',
];

/** Every namespace enforces the restricted pod security standard. */
const ADMISSION = `apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
  - name: PodSecurity
    configuration:
      apiVersion: pod-security.admission.config.k8s.io/v1
      kind: PodSecurityConfiguration
      defaults: { enforce: restricted, warn: restricted }
`;

const kubeconfig = (token: string): string => `apiVersion: v1
kind: Config
current-context: test
contexts: [{ name: test, context: { cluster: test, user: test } }]
clusters: [{ name: test, cluster: { server: 'https://${BRIDGE_ADDRESS}:6443', certificate-authority: tls/apiserver.crt } }]
users: [{ name: test, user: { token: ${token} } }]
`;

function apiAt(socketPath: string): Api {
  return async <Result>(method: string, path: string, body?: object) => {
    const headers = { 'content-type': `application/${method === 'PATCH' ? 'merge-patch+json' : 'json'}` };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = request({ socketPath, method, path, headers }, resolve).on('error', reject);
      const json = JSON.stringify(body) ?? '';
      sent.setHeader('content-length', Buffer.byteLength(json)).end(json);
    });
    const result = await text(response);
    if (response.statusCode! >= 300) throw new Error(`HTTP ${response.statusCode} for ${method} ${path}: ${result}`);
    return JSON.parse(result) as Result;
  };
}

/** Starts etcd, an API server with RBAC, its controllers and its scheduler, in `network`. */
export async function startControlPlane(
  cleanup: Cleanup,
  folder: string,
  network: Network,
): Promise<{ shell: Shell; api: Api }> {
  need('etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubectl');
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  writeFileSync(join(folder, 'accounts.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
  writeFileSync(join(folder, 'tokens.csv'), `${token},admin,1,system:masters\n`);
  writeFileSync(join(folder, 'admission.yaml'), ADMISSION);
  writeFileSync(join(folder, 'kubeconfig'), kubeconfig(token), { mode: 0o600 });
  const env = { PATH, HOME: folder, KUBECONFIG: join(folder, 'kubeconfig') };
  const options = { cwd: folder, env: { ...env, BASH_ENV: join(ROOT, 'tests/deploy/checks/kubectl.bash') } };
  const shell: Shell = (script) =>
    run([...network.enter, 'bash', '--norc', '-eo', 'pipefail', '-c', script], { ...options, timeout: 480_000 });
  const serve = (line: string) => {
    const server = start([...network.enter, ...line.split(/\s+/)], options);
    cleanup.add(() => kill(server));
    return server;
  };

  serve('etcd --data-dir=etcd --unsafe-no-fsync');
  const server = serve(`kube-apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir=tls
    --bind-address=${BRIDGE_ADDRESS} --advertise-address=${BRIDGE_ADDRESS} --service-cluster-ip-range=10.78.0.0/24
    --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key
    --service-account-issuer=https://kubernetes.default.svc.cluster.local --token-auth-file=tokens.csv
    --authorization-mode=RBAC --admission-control-config-file=admission.yaml`);
  const health = () =>
    shell('kubectl get --raw /readyz').catch(() => Promise.reject(new Error(server.log().slice(-2000))));
  await vi.waitFor(health, { ...PATIENTLY, interval: 1000 });
  serve(`kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
    --root-ca-file=tls/apiserver.crt --controllers=${CONTROLLERS.join()}`);
  serve('kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0');
  serve('kubectl proxy --unix-socket=api.socket');
  const api = apiAt(join(folder, 'api.socket'));
  await vi.waitFor(() => api('GET', '/api/v1/namespaces/default/serviceaccounts/default'), PATIENTLY);
  return { shell, api };
}
