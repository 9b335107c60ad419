import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { copyFileSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { vi } from 'vitest';
import type { Cleanup } from '../../support/cleanup.js';
import type { Network } from '../network.js';
import type { PodApi } from '../pods.js';
import { kill, PATIENTLY, run, start } from '../support.js';
import { need, PATH } from './prepare.js';

/** Runs a script whose `kubectl` reaches the API server. */
export type Shell = (script: string) => Promise<string>;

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
clusters: [{ name: test, cluster: { server: 'https://127.0.0.1:6443', certificate-authority: tls/apiserver.crt } }]
users: [{ name: test, user: { token: ${token} } }]
`;

/** Makes the API server's port a Unix socket. */
const FORWARDER = `net.createServer((socket) => stream.pipeline(socket, net.connect(6443, '127.0.0.1'), socket, () => {}))
  .listen(process.argv[1])`;

/** The API server of {@link startControlPlane} for the pods of a namespace, with real tokens. */
export function podApi(cleanup: Cleanup, folder: string, network: Network, shell: Shell, namespace: string): PodApi {
  const path = join(folder, 'api.socket');
  const forwarder = start([...network.enter, process.execPath, '--eval', FORWARDER, path]);
  cleanup.add(() => kill(forwarder));
  return {
    path,
    async credentialsOf(account) {
      const directory = mkdtempSync(join(folder, 'account-'));
      writeFileSync(join(directory, 'token'), await shell(`kubectl create token ${account} --namespace ${namespace}`));
      writeFileSync(join(directory, 'namespace'), namespace);
      copyFileSync(join(folder, 'tls/apiserver.crt'), join(directory, 'ca.crt'));
      return directory;
    },
  };
}

/** Starts etcd, an API server with RBAC, and its controllers, on the loopback of `network`. */
export async function startControlPlane(cleanup: Cleanup, folder: string, network: Network): Promise<Shell> {
  need('etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl');
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  writeFileSync(join(folder, 'accounts.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
  writeFileSync(join(folder, 'tokens.csv'), `${token},admin,1,system:masters\n`);
  writeFileSync(join(folder, 'admission.yaml'), ADMISSION);
  writeFileSync(join(folder, 'kubeconfig'), kubeconfig(token));
  const options = { cwd: folder, env: { PATH, HOME: folder, KUBECONFIG: join(folder, 'kubeconfig') } };
  const shell: Shell = (script) =>
    run([...network.enter, 'bash', '--norc', '-eo', 'pipefail', '-c', script], { ...options, timeout: 240_000 });
  const serve = (line: string) => {
    const server = start([...network.enter, ...line.split(/\s+/)], options);
    cleanup.add(() => kill(server));
    return server;
  };

  serve('etcd --data-dir=etcd --unsafe-no-fsync');
  const api = serve(`kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1 --cert-dir=tls
    --advertise-address=10.77.0.1 --service-cluster-ip-range=10.78.0.0/24 --token-auth-file=tokens.csv
    --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key
    --authorization-mode=RBAC --service-account-issuer=test --admission-control-config-file=admission.yaml`);
  const health = () =>
    shell('kubectl get --raw /readyz').catch(() => Promise.reject(new Error(api.log().slice(-2000))));
  await vi.waitFor(health, { ...PATIENTLY, interval: 1000 });
  serve(`kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
    --controllers=statefulset,job,deployment,replicaset,disruption,serviceaccount,garbagecollector,pvc-protection`);
  return shell;
}
