/** A Kubernetes cluster for one file of checks, in a network that has no route out. */
import type { Socket } from 'node:dgram';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { NameServer } from '../../sdk/cluster/name-server.ts';
import { temporaryDirectory, type Cleanup } from '../../support/cleanup.ts';
import { BRIDGE_ADDRESS, createNetwork, type Network } from '../network.ts';
import type { Data } from '../pod-inputs.ts';
import type { Pod } from '../pods.ts';
import { kill, PATIENTLY, report, ROOT, run, start } from '../support.ts';
import { startControlPlane, type Api } from './control-plane.ts';
import { PodRunner } from './pod-runner.ts';
import { need, PACKED } from './prepare.ts';
import { createZones } from './zones.ts';

/** The namespace of the manual's commands. */
export const NAMESPACE = 'coordination';

const VARIABLES = {
  KUBERNETES_SERVICE_HOST: BRIDGE_ADDRESS,
  KUBERNETES_SERVICE_PORT: '6443',
  // All servers share one machine with the control plane, so heartbeats can be late.
  ZKL_TIMING_ELECTION_TIMEOUT_MS: '3000',
  // A restore waits this long.
  ZKL_TIMING_MAX_SESSION_TIMEOUT_MS: '20000',
};

/** Passes a socket on the DNS port of the bridge to the parent process. */
const DNS_SOCKET = `const socket = dgram.createSocket('udp4');
socket.bind(53, '${BRIDGE_ADDRESS}', () => process.send('', socket, () => socket.close()))`;

export interface TestKubernetes extends AsyncDisposable {
  /** The working directory of the commands. It has a copy of the chart and the manifests. */
  readonly folder: string;
  readonly network: Network;
  readonly api: Api;
  readonly runner: PodRunner;
  /** Runs commands in one shell until one fails, and returns their standard output. */
  readonly type: (...blocks: string[]) => Promise<string>;
  pod(name: string): Pod | undefined;
  /** Returns the first three pods of the cluster `zkl`. */
  servers(): Pod[];
  /** Runs the command line in a server's pod. */
  zkl(pod: string, words: string): Promise<string>;
  /** Waits until the first `count` pods are the only members, and each is a voter that counts. */
  expectVoters(count: number, name?: string): Promise<void>;
  /** Deletes the claims and pods of all three servers, and checks that the new pods only wait. */
  loseAllVolumes(): Promise<Pod[]>;
  readonly reportLogs: () => void;
}

async function startDns(cleanup: Cleanup, { enter }: Network): Promise<NameServer> {
  const binder = start([...enter, process.execPath, '--eval', DNS_SOCKET], { stdio: ['ignore', 1, 2, 'ipc'] });
  cleanup.add(() => kill(binder));
  const [, socket] = (await once(binder.child, 'message')) as [string, Socket];
  return cleanup.use(new NameServer(socket));
}

/** Dispose of the result before `cleanup`, so that no pod starts while the others are killed. */
export async function startKubernetes(cleanup: Cleanup, images: Data = {}): Promise<TestKubernetes> {
  need('bwrap', 'curl', 'helm', 'rclone');
  const folder = await temporaryDirectory(cleanup);
  for (const path of ['deploy/helm', 'deploy/kubernetes'])
    cpSync(join(ROOT, path), join(folder, path), { recursive: true });
  const network = await createNetwork(cleanup);
  const { shell, api } = await startControlPlane(cleanup, folder, network);
  await createZones(api);
  const tools = { rclone: await run(['sh', '-c', 'command -v rclone']) };
  const options = { cleanup, folder, network, programs: PACKED, images, tools, variables: VARIABLES };
  const runner = new PodRunner(api, await startDns(cleanup, network), options);
  const zkl = (pod: string, words: string) => shell(`kubectl exec -n ${NAMESPACE} ${pod} -- zkl ${words}`);
  const servers = () => [0, 1, 2].map((ordinal) => runner.running.get(`${NAMESPACE}/zkl-${ordinal}`)!);
  return {
    folder,
    network,
    api,
    runner,
    zkl,
    type: (...blocks) => shell(blocks.join('\n')),
    pod: (name) => runner.running.get(`${NAMESPACE}/${name}`),
    servers,
    async expectVoters(count, name = 'zkl') {
      type Listed = { members: { address: string; role: string; counts: boolean }[] };
      const members = async () =>
        (JSON.parse(await zkl(`${name}-0`, 'members --json')) as Listed).members
          .map(({ address, role, counts }) => `${address.split('.')[0]} ${role} ${counts}`)
          .sort();
      const voters = Array.from({ length: count }, (_, ordinal) => `${name}-${ordinal} voter true`);
      await expect.poll(members, { ...PATIENTLY, interval: 2000 }).toEqual(voters);
    },
    async loseAllVolumes() {
      await shell(`kubectl scale statefulset/zkl --replicas=0 -n ${NAMESPACE}
        kubectl delete pvc -l app.kubernetes.io/name=zkl -n ${NAMESPACE}
        kubectl scale statefulset/zkl --replicas=3 -n ${NAMESPACE}`);
      for (const ordinal of [0, 1, 2])
        await expect.poll(() => servers()[ordinal]?.log(), PATIENTLY).toContain('WAITS_FOR_DATA');
      for (const server of servers()) expect(await server.probe('readinessProbe')).toBe(503);
      return servers();
    },
    reportLogs: () => runner.running.forEach(({ log }, name) => report(`${name}: ${log().slice(-2000)}`)),
    [Symbol.asyncDispose]: runner.run(),
  };
}
