/** Runs Helm on the chart, without a cluster. */
import { join } from 'node:path';
import type { IPodSpec } from 'kubernetes-models/v1';
import { parseManifests, type Manifest } from './manifests.ts';
import { outputOf, ROOT, start, succeeds } from './support.ts';

export const CHART = join(ROOT, 'deploy/helm/zkl');

export const hasHelm = (): boolean => succeeds('command -v helm');

export function helm(words: readonly string[], values: object = {}): Promise<string> {
  const env = { ...process.env, KUBECONFIG: join(ROOT, 'tests/deploy/no-cluster.kubeconfig') };
  const started = start(['helm', ...words, '--namespace', 'coordination', '--values', '-'], { env });
  started.child.stdin!.end(JSON.stringify(values));
  return outputOf(started);
}

export async function render(values: object = {}, release = 'zkl'): Promise<Manifest[]> {
  return parseManifests(await helm(['template', release, CHART], { image: 'zkl', ...values }));
}

export function podsOf(objects: readonly Manifest[]): IPodSpec[] {
  return objects.flatMap((one) => {
    if (one.kind === 'CronJob') return one.spec.jobTemplate.spec!.template.spec!;
    const hasPods = one.kind === 'Job' || one.kind === 'StatefulSet' || one.kind === 'Deployment';
    return hasPods ? one.spec!.template.spec! : [];
  });
}
