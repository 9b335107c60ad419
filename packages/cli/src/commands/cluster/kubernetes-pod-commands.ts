import { endBootstrap } from '../../kubernetes/record-bootstrap-done.ts';
import { apiOfPod, readOrdinals, type Ordinals } from '../../kubernetes/kubernetes-api.ts';
import { formatPodAddress, parsePodAddress, type PodAddress } from '../../kubernetes/pod-address.ts';
import { AFTER_FAILURE, removeSurplusPods } from '../../kubernetes/remove-surplus-servers.ts';
import { UsageError } from '../../output/explain-error.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { Connection, type Context } from '../../framework/context.ts';
import { durationFlag } from '../../framework/arguments/option-parsers.ts';

const WAIT_MS = 60_000;
/** How many of the remaining pods are tried first. They report the other members. */
const FIRST_PODS = 3;

const startupProbeCommand = defineCommand({
  name: 'kubernetes startup-probe',
  summary: "as a pod's startup probe: prevent another bootstrap once its server is ready",
  explanation:
    'It fails until /readyz succeeds on the port in ZKL_ADMIN_ADDRESS. It then creates the ' +
    'ConfigMap NAME-begun, where NAME is the StatefulSet in ZKL_ADVERTISE. Pods that start ' +
    'afterwards without data wait for a restore, instead of starting an empty cluster.',
  examples: ['kubernetes startup-probe'],
  run: startupProbe,
});

const preStopCommand = defineCommand({
  name: 'kubernetes pre-stop',
  summary: "as a pod's preStop hook: remove the servers that a scale-down deletes",
  explanation:
    'It finds its pod in ZKL_ADVERTISE, and reads the replicas of its StatefulSet from the ' +
    'Kubernetes API. If the pod is beyond that number, it removes all such pods from the cluster ' +
    'in one change, which needs the right `operate`. After a restart, an eviction or scaling to ' +
    '0, the server stays a member.',
  options: [
    {
      ...durationFlag('--wait <duration>', 86_400_000),
      summary: "how long to retry; keep it below the pod's grace period (default: 1m)",
    },
  ],
  examples: ['kubernetes pre-stop --wait 270s'],
  isWrite: true,
  unknownHint: AFTER_FAILURE,
  run: (context, _, { wait }) => preStop(context, wait ?? WAIT_MS),
});

/** What the kubelet runs in the servers' pods. */
export const kubernetesPodCommands: readonly CommandSpec[] = [startupProbeCommand, preStopCommand];

function ownPod(): PodAddress {
  const pod = parsePodAddress(process.env.ZKL_ADVERTISE ?? '');
  if (pod !== undefined) return pod;
  const hint = 'Set it to the name and port of this pod, such as zkl-0.zkl.coordination.svc:7001.';
  throw new UsageError("ZKL_ADVERTISE is not the address of a StatefulSet's pod", hint);
}

async function startupProbe({ output, signal }: Context): Promise<void> {
  const api = await apiOfPod(process.env);
  const port = /:(\d+)$/.exec(process.env.ZKL_ADMIN_ADDRESS?.trim() ?? '')?.[1];
  if (port === undefined) throw new UsageError('ZKL_ADMIN_ADDRESS has no port', 'Set it to *:7070.');
  const configMap = await endBootstrap(api, { statefulSet: ownPod().statefulSet, adminPort: Number(port), signal });
  output.answer({ command: 'kubernetes startup-probe', configMap }, () => `the ConfigMap ${configMap} exists`);
}

async function preStop({ connection, output, signal }: Context, waitMs: number): Promise<void> {
  const api = await apiOfPod(process.env);
  const pod = ownPod();
  let toPods: Connection | undefined;
  try {
    const { leaves, removed } = await removeSurplusPods({
      pod,
      waitMs,
      signal,
      readOrdinals: () => readOrdinals(api, pod.statefulSet, signal),
      connect: async (ordinals) => {
        const { access, timeoutMs } = connection.settings;
        toPods ??= new Connection({ access, timeoutMs, endpoints: endpointsOf(pod, ordinals) });
        return (await toPods.client()).cluster;
      },
    });
    output.answer({ command: 'kubernetes pre-stop', leaves, removed }, () => {
      if (removed.length > 0) return `removed server ${removed.join(', ')}`;
      return leaves ? 'this server is not a member' : 'this server stays a member';
    });
  } finally {
    await toPods?.reset();
  }
}

/** The pod's own server is not enough, because it may not have joined yet. */
function endpointsOf(pod: PodAddress, { start, replicas }: Ordinals): string[] {
  const remaining = Array.from({ length: Math.min(replicas, FIRST_PODS) }, (_, index) => start + index);
  return [...remaining, pod.ordinal].map((ordinal) => formatPodAddress({ ...pod, ordinal }));
}
