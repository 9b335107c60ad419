/** Checks the objects that the chart renders. `check-deploy` runs them. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { find, parseManifests, type Manifest } from './manifests.ts';
import { environmentOf } from './pod-inputs.ts';
import { CHART, hasHelm, helm, podsOf, render } from './render-chart.ts';
import { mistakesIn } from './schema-mistakes.ts';
import { blocksOf, readSource } from './support.ts';

const egressTo = (cidr: string): object[] => [{ to: [{ ipBlock: { cidr } }], ports: [{ port: 443 }] }];
const documented = (heading: string): object => parse(blocksOf('kubernetes', heading, 'yaml')[0]!) as object;

const HASH = `sha256:${'0'.repeat(64)}`;
const FULL = {
  ...documented('Install'),
  ...documented('Protect the data'),
  env: { ZKL_LIMITS_SNAPSHOT_EVERY_BYTES: 100_000_000, TEXT: 'a: "b", #c' },
  pod: { imagePullSecrets: [{ name: 'registry' }] },
  userId: 1_000_680_000,
  storageClass: '1',
  tls: { secret: 'issued', caConfigMap: '2' },
  networkPolicy: { enabled: true, apiServer: egressTo('192.0.2.1/32'), remote: egressTo('192.0.2.2/32') },
};

const podOf = (objects: Manifest[], kind: Manifest['kind'], name?: string) => podsOf([find(objects, kind, name)!])[0]!;
const envOf = (objects: Manifest[]) => podOf(objects, 'StatefulSet').containers[0]!.env;
const idOf = ({ kind, metadata }: Manifest): string => `${kind}/${metadata!.name}`;

describe.skipIf(!hasHelm())('the chart (needs helm)', () => {
  let plain: Manifest[];
  let full: Manifest[];
  let restoring: Manifest[];
  beforeAll(async () => {
    plain = await render();
    full = await render(FULL);
    restoring = await render({
      ...FULL,
      restore: { from: 'remote', setAside: 'a', pod: 1, flags: ['--after-epoch', 6_553_600] },
    });
  });

  it('passes helm lint, and fits the schema of Kubernetes', async () => {
    for (const values of [{ image: 'zkl' }, FULL])
      expect(await helm(['lint', '--strict', CHART], values)).toContain('0 chart(s) failed');
    expect(mistakesIn([...plain, ...full, ...restoring])).toEqual([]);
  });

  it('renders no Secret, and nothing that depends on chance or on the cluster', async () => {
    expect(find([...plain, ...full, ...restoring], 'Secret')).toBeUndefined();
    expect(await render(FULL)).toEqual(full);
    const uses = readdirSync(join(CHART, 'templates')).flatMap((file) => {
      const found = readSource(`deploy/helm/zkl/templates/${file}`).match(/\blookup\b|Release\.(Is|Revision)/g);
      return found?.map((word) => `${file}: ${word}`) ?? [];
    });
    // That file has only hooks, which GitOps tools do not compare.
    expect(uses).toEqual(['restore-set-aside.yaml: lookup']);
  });

  it.each([
    [{ replica: 5 }, 'replica'],
    [{ replicas: 2 }, 'replicas'],
    [{ bootstrap: 'false' }, 'bootstrap'],
    [{ backup: { remot: 'a:b' } }, 'remot'],
    [{ backup: { remote: 'a/local/path' } }, 'remote'],
    [{ pod: { toleration: [] } }, 'toleration'],
    [{ policy: { callers: { a: { subjet: 'b' } } } }, 'subjet'],
    [{ networkPolicy: { clients: [{ podSelector: { matchLabel: {} } }] } }, 'matchLabel'],
    [{ image: '' }, 'Set image'],
    [{ image: 'registry.example:5000/zkl:0.13.0' }, 'Change image, or set bootstrap: false'],
    [{ image: 'zkl:v0.13.2@sha256:0' }, 'image is of 0.13.2'],
    [{ name: 'a.b' }, 'Set name'],
    [{ env: { ZKL_TLS_MODE: 'off' } }, 'Remove env.ZKL_TLS_MODE'],
    [{ env: { ZKL_INITIAL_CLUSTER_STATE: 'auto' } }, 'Set bootstrap'],
    [{ existingSecret: 'a', policy: { enforce: true } }, 'never writes'],
    [{ restore: { from: 'remote' } }, 'needs backup.remote'],
    [{ restore: { from: 'volume' } }, 'needs restore.setAside'],
    [{ restore: { from: 'survivor' } }, 'needs restore.setAside'],
    [{ networkPolicy: { enabled: true } }, 'Set networkPolicy.apiServer'],
    [{ ...FULL, monitoring: { podMonitor: true } }, 'Set networkPolicy.scrapers'],
    [{ restore: { from: 'volume', pod: 3 } }, 'less than replicas'],
    [{ tls: { secret: 'zkl' } }, 'another name'],
    [{ tls: { secret: 'zkl-authority' } }, 'another name'],
    [{ policy: { callers: { a: { token: HASH }, b: { token: 'plain' } } } }, 'b.token to the hash'],
    [{ policy: { callers: { a: { token: [HASH] }, b: { token: [HASH, 'plain'] } } } }, 'b.token to the hash'],
    [{ env: { ZKL_DATA_DIR: '/a' } }, 'Remove env.ZKL_DATA_DIR'],
    [{ env: { ZKL_DATA_FOLDER: '/a' } }, 'Remove env.ZKL_DATA_FOLDER'],
    [{ kustomize: true }, 'kustomize'],
  ])('refuses %j', async (values, message) => {
    await expect(render(values)).rejects.toThrow(message);
  });

  it.each([
    { image: 'zkl:0.13.0', bootstrap: false },
    { image: 'zkl:0.13.0', restore: { from: 'volume', setAside: 'a' } },
    { image: 'zkl:0.14.0' },
  ])('accepts %j, whose startup probe can succeed', async (values) => {
    expect(JSON.stringify(await render(values))).toContain(values.image);
  });

  it('restricts every pod, and can leave the user id to OpenShift', async () => {
    for (const pod of podsOf([...full, ...restoring])) {
      expect(pod).toMatchObject({ ...FULL.pod, securityContext: { runAsNonRoot: true, runAsUser: FULL.userId } });
      expect(pod.automountServiceAccountToken).toBe(pod.serviceAccountName !== undefined);
      for (const { securityContext } of [...pod.containers, ...(pod.initContainers ?? [])])
        expect(securityContext).toMatchObject({ allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } });
    }
    expect(JSON.stringify(await render({ userId: null }))).not.toMatch(/"(runAsUser|runAsGroup|fsGroup)"/);
  });

  it('passes variables unchanged', () => {
    for (const [name, value] of Object.entries(FULL.env))
      expect(envOf(full)).toContainEqual({ name, value: String(value) });
  });

  it('gives a second release its own objects and cluster id', async () => {
    const second = await render(FULL, 'shop');
    expect(second.map(idOf).filter((id) => !id.includes('/shop-zkl'))).toEqual([]);
    expect(envOf(second)).toContainEqual({ name: 'ZKL_CLUSTER_ID', value: '$(NAMESPACE).shop-zkl' });
  });

  it('adopts the objects of kustomize unchanged, and then has no access to Secrets', async () => {
    const adopted = await render({ existingSecret: 'zkl' });
    for (const one of parseManifests(readSource('deploy/kubernetes/cluster/servers.yaml')))
      expect(adopted).toContainEqual(one);
    expect(adopted.filter(({ kind }) => kind === 'Role').map(idOf)).toEqual(['Role/zkl']);
  });

  it('with bootstrap: false, creates neither a cluster nor a CA, and restarts no pod', async () => {
    const started = await render({ bootstrap: false });
    expect(find(started, 'ConfigMap', 'zkl-defaults')!.data).toEqual({ ZKL_INITIAL_CLUSTER_STATE: 'existing' });
    expect(find(started, 'StatefulSet')).toEqual(find(plain, 'StatefulSet'));
    expect(podOf(plain, 'Job', 'zkl-setup').containers[0]!.args).toContain('--create');
    expect(JSON.stringify([started, restoring])).not.toContain('--create');
  });

  it('lets only the temporary setup Job create Secrets and write the policy', () => {
    expect(find(full, 'Role', 'zkl-renew')!.rules).toMatchObject([
      { resourceNames: ['zkl'], verbs: ['get', 'update'] },
      { resourceNames: ['zkl-authority'], verbs: ['get'] },
    ]);
    expect(podOf(full, 'CronJob', 'zkl-renew').containers[0]!.args).not.toContain('--policy');
    const hooks = full.filter(({ metadata }) => metadata!.name === 'zkl-setup');
    expect(hooks).toHaveLength(5);
    for (const { metadata } of hooks)
      expect(metadata!.annotations!['helm.sh/hook-delete-policy']).toContain('hook-succeeded');
  });

  it('shows a changed policy outside the hooks, which Argo CD does not compare', async () => {
    const changed = await render({ policy: { enforce: false } });
    expect(find(changed, 'CronJob', 'zkl-renew')).not.toEqual(find(plain, 'CronJob', 'zkl-renew'));
  });

  it("mounts every file that a variable names, with cert-manager's Secret too", () => {
    for (const pod of [podOf(full, 'StatefulSet'), podOf(full, 'CronJob', 'zkl-backup')]) {
      const { sources } = pod.volumes!.find(({ name }) => name === 'secrets')!.projected!;
      const mounted = sources!.flatMap(({ secret, configMap }) => (secret ?? configMap)!.items!);
      const named = JSON.stringify(pod).match(/(?<=\/secrets\/)[\w.]+/g);
      expect(new Set(mounted.map(({ path }) => path))).toEqual(new Set(named));
    }
  });

  it('opens only the egress that each pod needs', () => {
    const egress = full.flatMap((one) =>
      one.kind === 'NetworkPolicy' ? [[one.metadata!.name, JSON.stringify(one).match(/192[\d.]+/g)]] : [],
    );
    expect(Object.fromEntries(egress)).toEqual({
      zkl: ['192.0.2.1'],
      'zkl-setup': ['192.0.2.1'],
      'zkl-renew': ['192.0.2.1'],
      'zkl-backup': ['192.0.2.2'],
    });
  });

  it('uploads only after a backup has succeeded, and keeps earlier backups', () => {
    const { initContainers, containers, restartPolicy } = podOf(full, 'CronJob', 'zkl-backup');
    expect(restartPolicy).toBe('OnFailure');
    expect(initContainers![0]!.command!.join(' ')).toMatch(/^zkl backup save /);
    expect(containers[0]!.command!.join(' ')).toMatch(/^rclone copy --ignore-existing /);
    expect(find(restoring, 'PersistentVolumeClaim')!.metadata!.annotations).toEqual({
      'helm.sh/resource-policy': 'keep',
      'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
      'kustomize.toolkit.fluxcd.io/prune': 'disabled',
    });
  });

  it('stops the servers for a restore, which a rollback does not repeat', () => {
    expect(find(restoring, 'StatefulSet')!.spec!.replicas).toBe(0);
    expect(find(restoring, 'CronJob', 'zkl-backup')).toBeUndefined();
    const { annotations } = find(restoring, 'Job', 'zkl-restore')!.metadata!;
    expect(annotations!['helm.sh/hook']).toBe('post-install,post-upgrade');
    const { containers, volumes } = podOf(restoring, 'Job', 'zkl-restore');
    expect(containers[0]!.args).toEqual(['restore', '/backups/', '--after-epoch', '6553600']);
    expect(volumes![0]!.persistentVolumeClaim!.claimName).toBe('data-zkl-1');
  });

  it('for a restore and with bootstrap: false, creates a ConfigMap that a rollback leaves', async () => {
    expect(find(plain, 'ConfigMap', 'zkl-begun')).toBeUndefined();
    for (const objects of [restoring, await render({ bootstrap: false })])
      expect(find(objects, 'ConfigMap', 'zkl-begun')).toMatchObject({
        metadata: {
          annotations: {
            'helm.sh/hook': 'pre-install,pre-upgrade',
            'helm.sh/hook-delete-policy': 'before-hook-creation',
          },
        },
        data: { ZKL_INITIAL_CLUSTER_STATE: 'existing' },
      });
  });

  it('takes only the initial cluster state from the ConfigMap that the pods create', () => {
    const variablesWith = (begun?: Record<string, string>) => {
      const configMap = (name: string) => (name === 'zkl-begun' ? begun : find(plain, 'ConfigMap', name)?.data);
      const namespace = { name: 'shop', configMap, secret: () => undefined, claim: () => undefined };
      return environmentOf(podOf(plain, 'StatefulSet').containers[0]!, namespace, 'zkl-0');
    };
    expect(variablesWith()).toMatchObject({ ZKL_INITIAL_CLUSTER_STATE: 'unanimous' });
    const state = { ZKL_INITIAL_CLUSTER_STATE: 'existing' };
    expect(variablesWith({ ...state, OTHER: 'a' })).toEqual({ ...variablesWith(), ...state });
    expect(find(plain, 'Role', 'zkl-setup')!.rules!.at(-1)!.resourceNames).toContain('zkl-begun');
  });

  it('lets a first pod that starts alone accept other members', async () => {
    const variable = { name: 'ZKL_RESTARTS_AS_EXISTING', value: '1' };
    expect(envOf(await render(documented('One replica')))).toContainEqual(variable);
    expect(envOf(plain)).not.toContainEqual(variable);
  });

  it("ends a restore before the manual's timeout", () => {
    const minutes = Number(/--timeout (\d+)m/.exec(blocksOf('kubernetes', 'Restore')[0]!)![1]);
    expect(find(restoring, 'Job', 'zkl-restore')!.spec!.activeDeadlineSeconds).toBeLessThan(minutes * 60);
  });

  it.each([
    [[], '/*.zklb'],
    [['--after-epoch=0'], '/*.zklb'],
    [['--after-epoch', 0, '--until', '2026-03-14T09:30:00Z'], '/*.zklb'],
    [['--after-epoch', '00'], '/*.zklb'],
    [['--after-epoch=65540'], '/a\\.zklb'],
    [['--after-epoch', 7], '/a\\.zklb'],
    [['--after-token', '281492156579847'], '/a\\.zklb'],
  ])('with restore.file and the flags %j, downloads %s', async (flags, pattern) => {
    const objects = await render({ ...FULL, restore: { from: 'remote', setAside: 'a', file: 'a.zklb', flags } });
    expect(podOf(objects, 'Job', 'zkl-restore').initContainers![0]!.command).toContain(pattern);
  });

  it('restores from a survivor without the backup volume', async () => {
    const pod = podOf(await render({ restore: { from: 'survivor', setAside: 'a' } }), 'Job', 'zkl-restore');
    expect(pod.containers[0]!.args).toEqual(['restore', '/data/zkl']);
    expect(JSON.stringify(pod)).not.toContain('zkl-backups');
  });

  it("prints an application's settings, and no warning", async () => {
    const install = ['install', 'zkl', CHART, '--dry-run=client'];
    const notes = (await helm(install, documented('Install'))).split('NOTES:')[1];
    expect(notes).toContain('zkls+srv://zkl.coordination.svc.cluster.local');
    expect(notes).toContain('audience: zkl.coordination');
    expect(notes).toContain('serviceAccountName:');
    expect(notes).toContain('name: zkl-token');
    expect(notes).toContain('kubectl delete configmap zkl-begun -n coordination');
    expect(notes).not.toContain('WARNING');
  });
});
