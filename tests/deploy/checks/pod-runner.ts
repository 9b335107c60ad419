import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { IConfigMap, IPersistentVolumeClaim, IPod, ISecret, IService } from 'kubernetes-models/v1';
import type { NameServer } from '../../sdk/cluster/name-server.ts';
import { MissingInput, type Namespace } from '../pod-inputs.ts';
import { Pods, type Pod, type PodsOptions } from '../pods.ts';
import { report } from '../support.ts';
import type { Api } from './control-plane.ts';
import { provision } from './zones.ts';

const ROUND_MS = 1000;

interface Objects {
  readonly pods: readonly IPod[];
  readonly secrets: readonly ISecret[];
  readonly configMaps: readonly IConfigMap[];
  readonly claims: readonly IPersistentVolumeClaim[];
  readonly services: readonly IService[];
}

const keyOf = ({ metadata }: Pick<IPod, 'metadata'>): string => `${metadata?.namespace}/${metadata?.name}`;
const pathOf = ({ metadata }: Pick<IPod, 'metadata'>, resource = 'pods', name = metadata?.name): string =>
  `/api/v1/namespaces/${metadata?.namespace}/${resource}/${name}`;

/**
 * A substitute for the kubelet, storage and DNS. It runs the pods that the scheduler has placed,
 * reports their probes and exits, and runs their hooks. It never restarts a container.
 */
export class PodRunner {
  /** The pods that have started and are not deleted, by `namespace/name`. */
  readonly running = new Map<string, Pod>();
  /** The output of each pod's last preStop hook, or its error, by `namespace/name`. */
  readonly hooks = new Map<string, string>();
  /** The uids of the pods that have a control loop. */
  readonly #seen = new Set<string | undefined>();
  readonly #api: Api;
  readonly #dns: NameServer;
  readonly #folder: string;
  readonly #pods: Pods;
  #objects: Objects = { pods: [], secrets: [], configMaps: [], claims: [], services: [] };
  #isStopped = false;

  constructor(api: Api, dns: NameServer, options: PodsOptions) {
    this.#api = api;
    this.#dns = dns;
    this.#folder = join(options.folder, 'pods');
    this.#pods = new Pods(options);
  }

  /** Starts the control loop, and returns a function that stops it. */
  run(): () => Promise<void> {
    const ended = this.#loop();
    return () => {
      this.#isStopped = true;
      return ended;
    };
  }

  async #loop(): Promise<void> {
    const list = async <Item>(path: string) => (await this.#api<{ items: Item[] }>('GET', `/api/v1/${path}`)).items;
    while (!this.#isStopped) {
      // Pods come first, so that no pod starts with objects that are older than itself.
      this.#objects = {
        pods: await list('pods'),
        secrets: await list('secrets?labelSelector=owner!%3Dhelm'),
        configMaps: await list('configmaps'),
        claims: await list('persistentvolumeclaims'),
        services: await list('services'),
      };
      for (const object of this.#objects.pods) {
        if (this.#seen.has(object.metadata?.uid)) continue;
        this.#seen.add(object.metadata?.uid);
        this.#runPod(object).catch(this.#warn);
      }
      for (const claim of this.#objects.claims) await provision(this.#api, claim).catch(this.#warn);
      this.#publishServices();
      await delay(ROUND_MS);
    }
  }

  /** Reports an error, unless the pod was deleted or replaced since it was listed. */
  readonly #warn = (error: unknown): undefined => {
    if (!this.#isStopped && !/HTTP 40[49]/.test(String(error))) report(String(error));
  };

  #publishServices(): void {
    this.#dns.records.clear();
    for (const { metadata: { name, namespace } = {}, spec } of this.#objects.services) {
      const domain = `${name}.${namespace}.svc.cluster.local`;
      const hosts = this.#objects.pods
        .filter((pod) => pod.metadata?.namespace === namespace && pod.spec?.subdomain === name)
        .map((pod) => `${pod.spec?.hostname}.${domain}`);
      for (const { name: portName, port } of spec?.ports ?? []) {
        const targets = hosts.map((host) => ({ host, port }));
        this.#dns.records.set(`_${portName}._tcp.${domain}`, targets);
      }
    }
  }

  /** Runs a pod from its creation to its deletion. */
  async #runPod(object: IPod): Promise<void> {
    const { uid } = object.metadata!;
    let pod: Pod | undefined;
    let lastWait = '';
    while (!this.#isStopped) {
      const current = this.#objects.pods.find(({ metadata }) => metadata?.uid === uid);
      if (current === undefined || current.metadata?.deletionTimestamp !== undefined) return this.#end(object, pod);
      try {
        if (current.spec?.nodeName !== undefined) {
          pod ??= await this.#start(current);
          await this.#reportStatus(current, pod);
          pod.refresh();
        }
      } catch (error) {
        if (!(error instanceof MissingInput)) this.#warn(error);
        else if (pod === undefined && lastWait !== error.message) {
          lastWait = error.message;
          report(`${keyOf(object)} waits: ${lastWait}`);
        }
      }
      await delay(ROUND_MS);
    }
  }

  async #start(object: IPod): Promise<Pod> {
    const pod = await this.#pods.start(await this.#namespaceOf(object), object.spec!, object.metadata?.name);
    this.running.set(keyOf(object), pod);
    // For kubectl.bash.
    const folder = join(this.#folder, keyOf(object));
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'enter'), pod.enter.join('\0'));
    writeFileSync(join(folder, 'log'), pod.log());
    for (const stream of [pod.child.stdout, pod.child.stderr])
      stream?.on('data', (text: Buffer) => appendFileSync(join(folder, 'log'), text));
    return pod;
  }

  async #namespaceOf(object: IPod): Promise<Namespace> {
    const { volumes = [], serviceAccountName } = object.spec!;
    const { name: podName, namespace = '', uid } = object.metadata!;
    const tokens = new Map<string | undefined, string>();
    const sources = volumes.flatMap(({ projected }) => projected?.sources ?? []);
    for (const { audience } of sources.flatMap(({ serviceAccountToken }) => serviceAccountToken ?? [])) {
      const boundObjectRef = { apiVersion: 'v1', kind: 'Pod', name: podName, uid };
      // A token is never renewed here, so it outlasts every check.
      const spec = { audiences: audience && [audience], expirationSeconds: 7200, boundObjectRef };
      const path = `${pathOf(object, 'serviceaccounts', serviceAccountName)}/token`;
      tokens.set(audience, (await this.#api<{ status: { token: string } }>('POST', path, { spec })).status.token);
    }
    const named = (name: string) => (one: Pick<IPod, 'metadata'>) => keyOf(one) === `${namespace}/${name}`;
    return {
      name: namespace,
      secret: (name) => {
        const data = this.#objects.secrets.find(named(name))?.data;
        return data && Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
      },
      configMap: (name) => this.#objects.configMaps.find(named(name))?.data,
      claim: (name) => this.#objects.claims.find(named(name))?.metadata?.uid,
      token: (audience) => tokens.get(audience),
    };
  }

  async #reportStatus(object: IPod, pod: Pod): Promise<void> {
    const { metadata, spec, status } = object;
    const { exitCode } = pod.child;
    const goesOn = exitCode === null || spec?.restartPolicy === 'Always';
    const phase = goesOn ? 'Running' : exitCode === 0 ? 'Succeeded' : 'Failed';
    const hasProbe = spec?.containers[0]?.readinessProbe !== undefined;
    const hasStarted = exitCode === null && (await pod.hasStarted());
    const ready = hasStarted && (!hasProbe || (await pod.probe('readinessProbe')) === 200) ? 'True' : 'False';
    if (phase === status?.phase && ready === status.conditions?.find(({ type }) => type === 'Ready')?.status) return;
    const conditions = [{ type: 'Ready', status: ready, lastTransitionTime: new Date().toISOString() }];
    const patch = { metadata: { uid: metadata?.uid }, status: { phase, conditions } };
    await this.#api('PATCH', `${pathOf(object)}/status`, patch);
  }

  async #end(object: IPod, pod: Pod | undefined): Promise<void> {
    const key = keyOf(object);
    if (pod?.child.exitCode === null && object.spec?.containers[0]?.lifecycle?.preStop !== undefined)
      this.hooks.set(key, await pod.preStop().catch(String));
    await pod?.stop();
    if (this.running.get(key) === pod) {
      this.running.delete(key);
      rmSync(join(this.#folder, key, 'enter'), { force: true });
    }
    await this.#api('DELETE', pathOf(object), { gracePeriodSeconds: 0, preconditions: { uid: object.metadata?.uid } });
  }
}
