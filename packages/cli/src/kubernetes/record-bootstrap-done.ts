/**
 * Records outside the volumes that a cluster has served. Pods take their initial cluster state from
 * that record, so after the loss of all volumes they wait for a restore.
 */
import { CommandError, EXIT_UNKNOWN } from '../output/explain-error.ts';
import { fetchText, refusalReasonIn, type KubernetesApi } from './kubernetes-api.ts';

const CODE = 'STARTUP_PROBE_FAILED';

/** The name of the ConfigMap that exists once the cluster of a StatefulSet has served. */
export const begunConfigMapOf = (statefulSet: string): string => `${statefulSet}-begun`;

export interface EndBootstrapOptions {
  readonly statefulSet: string;
  /** The admin port of the pod's own server, which is asked on the loopback address. */
  readonly adminPort: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Makes one attempt, which is safe to repeat, and returns the name of the ConfigMap.
 *
 * @throws CommandError if the server is not ready, or the ConfigMap may not exist.
 */
export async function endBootstrap(api: KubernetesApi, options: EndBootstrapOptions): Promise<string> {
  // With an earlier record, a restart of the empty pods would prevent the first bootstrap.
  const reason = await whyNotReady(options);
  if (reason !== undefined) throw new CommandError(CODE, `the server is not ready: ${reason}`, "Read the pod's log.");

  const name = begunConfigMapOf(options.statefulSet);
  // Without labels or an owner, no uninstall, rollback or prune deletes it.
  const object = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name },
    data: { ZKL_INITIAL_CLUSTER_STATE: 'existing' },
  };
  // A Role can limit server-side apply to one name, which it cannot do for a POST.
  const path = `/api/v1/namespaces/${encodeURIComponent(api.namespace)}/configmaps/${name}?fieldManager=zkl&force=true`;
  const failure = (cause: string, isUnknown: boolean): CommandError =>
    new CommandError(
      CODE,
      `cannot create the ConfigMap ${name}: ${cause}`,
      "The pod's Role needs the verbs create and patch on it, its NetworkPolicy must allow the Kubernetes API, and admission rules must accept it without labels. Or create it yourself, with ZKL_INITIAL_CLUSTER_STATE=existing, and delete the pods.",
      isUnknown ? { effect: 'UNKNOWN: the ConfigMap may have been created', exitCode: EXIT_UNKNOWN } : {},
    );
  const { status = 0, body } = await fetchText(api, path, options.signal, { method: 'PATCH', object }).catch(
    (error: Error) => {
      throw failure(error.message, true);
    },
  );
  if (status !== 200 && status !== 201) throw failure(`HTTP ${status} ${refusalReasonIn(body)}`.trim(), status >= 500);
  return name;
}

async function whyNotReady({ adminPort, signal }: EndBootstrapOptions): Promise<string | undefined> {
  try {
    const response = await fetch(`http://127.0.0.1:${adminPort}/readyz`, { signal: signal ?? null });
    const text = await response.text();
    return response.ok ? undefined : text.trim();
  } catch {
    return `its admin port ${adminPort} does not respond`;
  }
}
