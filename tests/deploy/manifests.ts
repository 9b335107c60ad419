import { join } from 'node:path';
import type { IDeployment, IStatefulSet } from 'kubernetes-models/apps/v1';
import type { ICronJob, IJob } from 'kubernetes-models/batch/v1';
import type { INetworkPolicy } from 'kubernetes-models/networking.k8s.io/v1';
import type { IPodDisruptionBudget } from 'kubernetes-models/policy/v1';
import type { IRole, IRoleBinding } from 'kubernetes-models/rbac.authorization.k8s.io/v1';
import type {
  IConfigMap,
  IPersistentVolumeClaim,
  IPod,
  ISecret,
  IService,
  IServiceAccount,
} from 'kubernetes-models/v1';
import { parseAllDocuments } from 'yaml';
import { ROOT, run } from './support.ts';

export type Manifest =
  | IConfigMap
  | ICronJob
  | IDeployment
  | IJob
  | INetworkPolicy
  | IPersistentVolumeClaim
  | IPod
  | IPodDisruptionBudget
  | IRole
  | IRoleBinding
  | ISecret
  | IService
  | IServiceAccount
  | IStatefulSet;

/** Parses manifests as YAML 1.1, like Kubernetes, so `on` and `no` are booleans and not strings. */
export function parseManifests(text: string): Manifest[] {
  return parseAllDocuments(text, { version: '1.1' }).map((document) => {
    if (document.errors[0] !== undefined) throw document.errors[0];
    return document.toJS() as Manifest;
  });
}

/** Returns the objects that `kubectl apply -k` would send for a directory. */
export async function kustomize(folder: string): Promise<Manifest[]> {
  const env = { ...process.env, KUBECONFIG: join(ROOT, 'tests/deploy/no-cluster.kubeconfig') };
  return parseManifests(await run(['kubectl', 'kustomize', folder], { env }));
}

/** The first object of a kind, or the one with this name. */
export function find<Kind extends Manifest['kind']>(objects: readonly Manifest[], kind: Kind, name?: string) {
  return objects.find(
    (one): one is Extract<Manifest, { kind: Kind }> =>
      one.kind === kind && (name === undefined || one.metadata?.name === name),
  );
}
