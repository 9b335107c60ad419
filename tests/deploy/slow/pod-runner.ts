import { setTimeout as delay } from 'node:timers/promises';
import type { IPod, IPodSpec } from 'kubernetes-models/v1';
import { find, type Manifest } from '../manifests.js';
import { Pods, type Pod, type PodsOptions } from '../pods.js';
import { report } from '../support.js';
import type { Shell } from './control-plane.js';

/**
 * A substitute for the scheduler and the kubelet. It runs the pods that the controllers create in
 * one namespace, reports their probes and exits, and runs their hooks. It never restarts a
 * container.
 */
export class PodRunner {
  /** The running pods, by name. */
  readonly running = new Map<string, Pod>();
  /** The output of each pod's last preStop hook, or its error. */
  readonly hooks = new Map<string, string>();
  /** The terminations, by the pod's uid. They overlap, as they do in a scale-down. */
  readonly #terminations = new Map<string | undefined, Promise<unknown>>();
  readonly #pods: Pods;
  readonly #kubectl: Shell;
  #objects: readonly Manifest[] = [];
  #isStopped = false;

  constructor(shell: Shell, name: string, options: Omit<PodsOptions, 'namespace'>) {
    this.#kubectl = (words) => shell(`kubectl --namespace ${name} ${words}`);
    this.#pods = new Pods({
      ...options,
      namespace: {
        name,
        secret: (secret) => {
          const data = find(this.#objects, 'Secret', secret)?.data;
          return data && Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
        },
        configMap: (map) => find(this.#objects, 'ConfigMap', map)?.data,
        claim: (claim) => this.#claim(claim)?.uid,
      },
    });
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
    while (!this.#isStopped) {
      const listed = await this.#kubectl('get pods,secrets,configmaps,pvc -o json');
      this.#objects = (JSON.parse(listed) as { items: Manifest[] }).items;
      for (const object of this.#objects) if (object.kind === 'Pod') await this.#tend(object).catch(warnUnlessGone);
      await delay(1000);
    }
  }

  #claim(name: string) {
    return find(this.#objects, 'PersistentVolumeClaim', name)?.metadata;
  }

  async #terminate(name: string, { containers }: IPodSpec): Promise<unknown> {
    const pod = this.running.get(name);
    if (pod?.child.exitCode === null && containers[0]?.lifecycle?.preStop !== undefined)
      this.hooks.set(name, await pod.preStop().catch(String));
    await pod?.stop();
    this.running.delete(name);
    return this.#kubectl(`delete pod ${name} --force --wait=false --ignore-not-found`);
  }

  async #tend({ metadata, spec, status }: IPod): Promise<unknown> {
    const { name = '', uid } = metadata!;
    const pod = this.running.get(name);
    if (metadata?.deletionTimestamp !== undefined) {
      if (!this.#terminations.has(uid)) this.#terminations.set(uid, this.#terminate(name, spec!).catch(warnUnlessGone));
      return;
    }
    if (spec?.nodeName === undefined) {
      const claims = spec!.volumes!.flatMap((volume) => volume.persistentVolumeClaim?.claimName ?? []);
      const isUsable = (claim: string) => this.#claim(claim) && this.#claim(claim)?.deletionTimestamp === undefined;
      if (!claims.every(isUsable)) return;
      const binding = { apiVersion: 'v1', kind: 'Binding', metadata: { name, uid }, target: { name: 'node' } };
      await this.#kubectl(`create -f - <<<'${JSON.stringify(binding)}'`);
      return this.running.set(name, await this.#pods.start(spec!, name));
    }
    if (pod === undefined) return;
    pod.refresh();
    const { exitCode } = pod.child;
    const goesOn = exitCode === null || spec.restartPolicy === 'Always';
    const phase = goesOn ? 'Running' : exitCode === 0 ? 'Succeeded' : 'Failed';
    const hasProbe = spec.containers[0]?.readinessProbe !== undefined;
    const ready = exitCode === null && (!hasProbe || (await pod.probe('readinessProbe')) === 200) ? 'True' : 'False';
    if (phase === status?.phase && ready === status.conditions?.find(({ type }) => type === 'Ready')?.status) return;
    const patch = { status: { phase, conditions: [{ type: 'Ready', status: ready }] } };
    return this.#kubectl(`patch pod ${name} --subresource=status -p '${JSON.stringify(patch)}'`);
  }
}

/**
 * Ignore errors for a pod that was deleted or replaced since it was listed. The next round handles
 * it.
 */
function warnUnlessGone(error: unknown): void {
  if (!/\((?:NotFound|Conflict)\)/.test(String(error))) report(String(error));
}
