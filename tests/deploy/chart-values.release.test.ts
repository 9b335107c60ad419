/** Checks what the chart's optional values render. */
import { appendFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { find, parseManifests, type Manifest } from './manifests.ts';
import { CHART, hasHelm, helm, podsOf, render } from './render-chart.ts';
import { mistakesIn } from './schema-mistakes.ts';
import { blocksOf, run } from './support.ts';

const documented = (heading: string): object => parse(blocksOf('kubernetes', heading, 'yaml')[0]!) as object;
const restoring = (restore: object, more = {}): object => ({
  restore: { from: 'volume', setAside: 'a', ...restore },
  ...more,
});
const podOf = (objects: Manifest[], name: string) =>
  podsOf(objects.filter(({ metadata }) => metadata!.name === name))[0]!;
const claimsOf = ({ volumes = [] }: ReturnType<typeof podOf>): string[] =>
  volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []);
const imagesOf = (objects: Manifest[]): Set<string> => new Set(JSON.stringify(objects).match(/(?<="image":")[^"]+/g));

/** The Jobs of a restore, in the order in which Helm runs them. */
function stepsOf(objects: Manifest[]): string[] {
  const weightOf = ({ metadata }: Manifest): number => Number(metadata!.annotations!['helm.sh/hook-weight'] ?? 0);
  return objects
    .filter(({ metadata }) => metadata!.annotations?.['helm.sh/hook']?.includes('post-upgrade'))
    .sort((a, b) => weightOf(a) - weightOf(b))
    .map(({ metadata }) => metadata!.name!.replace('zkl-', ''));
}

/** Renders the chart as the release workflow publishes it for 0.15.0. */
async function renderPublished(values: object, appVersion = '0.15.0'): Promise<Manifest[]> {
  await using cleanup = new Cleanup();
  const cwd = await temporaryDirectory(cleanup);
  cpSync(CHART, join(cwd, 'zkl'), { recursive: true });
  appendFileSync(join(cwd, 'zkl/Chart.yaml'), "annotations: { image: 'ghcr.io/a/zkl:0.15.0' }\n");
  await run(['helm', 'package', 'zkl', '--version', '0.15.0', '--app-version', appVersion], { cwd });
  return parseManifests(await helm(['template', 'zkl', join(cwd, 'zkl-0.15.0.tgz')], values));
}

describe.skipIf(!hasHelm())("the chart's optional values (needs helm)", () => {
  it.each([
    [{ replicas: 1 }, 'needs initialMembers: 1'],
    [{ initialMembers: 1 }, 'add the others with bootstrap: false'],
    [restoring({ pod: 1 }, { initialMembers: 1 }), 'restore.pod must be 0'],
    [restoring({ setAside: true }), 'setAside'],
    [restoring({ setAside: '../a' }), 'setAside'],
    [restoring({ file: 'zkl/a.zklb' }), 'without a directory'],
    [restoring({ from: 'survivor', file: '..' }), 'name old data'],
    [{ pod: { labels: { 'app.kubernetes.io/name': 'a' } } }, 'selects its pods'],
    [{ zookeeperWithoutTls: true, policy: { enforce: false } }, 'all rights'],
    [{ zookeeperWithoutTls: true, env: { ZKL_TLS_CLIENT_CERTIFICATES: 'required' } }, 'without a certificate'],
    [{ zookeeperWithoutTls: true, env: { ZKL_ZOOKEEPER_ENABLED: false } }, 'Remove env.ZKL_ZOOKEEPER_ENABLED'],
    [{ zookeeperWithoutTls: true, env: { ZKL_TLS_PEERS: 'optional' } }, 'Remove env.ZKL_TLS_PEERS'],
  ])('refuse %j', async (values, message) => {
    await expect(render(values)).rejects.toThrow(message);
  });

  it('restore from the backup volume with one claim in each pod, and open only that connection', async () => {
    const networkPolicy = { enabled: true, apiServer: [{ ports: [{ port: 443 }] }] };
    const objects = await render(restoring({ pod: 1 }, { networkPolicy }));
    expect(mistakesIn(objects)).toEqual([]);
    const claims = ['zkl-source', 'zkl-restore', 'zkl-set-aside-0'].map((name) => claimsOf(podOf(objects, name)));
    expect(claims).toEqual([['zkl-backups'], ['data-zkl-1'], ['data-zkl-0']]);
    const peer = (name: string) => [{ podSelector: { matchLabels: { 'app.kubernetes.io/name': name } } }];
    expect(find(objects, 'NetworkPolicy', 'zkl-source')!.spec!.ingress).toMatchObject([{ from: peer('zkl-restore') }]);
    expect(find(objects, 'NetworkPolicy', 'zkl-restore')!.spec!.egress).toMatchObject([{ to: peer('zkl-source') }]);
  });

  it.each([
    [restoring({ pod: 1 }, { replicas: 5 }), 'restore set-aside-4 set-aside-3 set-aside-2 set-aside-0'],
    [restoring({}, { initialMembers: 1 }), 'set-aside-2 set-aside-1 restore'],
    [restoring({ pod: 2 }, { env: { ZKL_MEMBERS: '3=zkl-2.zkl:7001' } }), 'set-aside-1 set-aside-0 restore'],
    [restoring({ from: '' }), ''],
  ])('order the Jobs of %j so that two clusters can never start', async (values, steps) => {
    expect(stepsOf(await render(values)).join(' ')).toBe(steps);
  });

  it.each(['zkl.before-2027-01-02T1200', 'zkl/before-restore-1'])('undo a restore from %s', async (file) => {
    const objects = await render(restoring({ from: 'survivor', file }));
    expect(podOf(objects, 'zkl-restore').containers[0]!.args).toEqual(['restore', `/data/${file}`]);
  });

  // Kubernetes refuses minAvailable beside the maxUnavailable of an adopted or patched budget.
  it.each([
    [4, { maxUnavailable: 1 }],
    [5, { maxUnavailable: '25%' }],
  ])('give %d replicas the budget %j', async (replicas, budget) => {
    const { selector: _, ...spec } = find(await render({ replicas }), 'PodDisruptionBudget')!.spec!;
    expect(spec).toEqual(budget);
  });

  it('reach every pod with labels, annotations and pull secrets, and rclone with its identity', async () => {
    const mesh = (documented('Service meshes') as { pod: object }).pod;
    const values = {
      pod: { ...mesh, imagePullSecrets: [{ name: 'a' }] },
      global: { imagePullSecrets: ['a', 'b', { name: 'c' }] },
      backup: { remote: ':s3:a', rcloneSecret: 'keys', serviceAccount: 'uploader' },
    };
    const all = [values, restoring({}, values), restoring({ from: 'remote' }, values)];
    const objects = (await Promise.all(all.map((one) => render(one)))).flat();
    expect(mistakesIn(objects)).toEqual([]);
    for (const one of objects) {
      const [pod] = podsOf([one]);
      if (pod === undefined) continue;
      const { spec } = one.kind === 'CronJob' ? one.spec.jobTemplate : (one as { spec: object });
      expect(spec).toMatchObject({ template: { metadata: mesh } });
      expect(pod.imagePullSecrets).toEqual([{ name: 'a' }, { name: 'b' }, { name: 'c' }]);
      const rclone = [...pod.containers, ...(pod.initContainers ?? [])].find(({ name }) => name === 'rclone');
      expect(pod.serviceAccountName === 'uploader').toBe(rclone !== undefined);
      if (rclone === undefined) continue;
      expect(rclone.volumeMounts).toContainEqual({ name: 'rclone', mountPath: '/rclone', readOnly: true });
      expect(pod.volumes).toContainEqual({
        name: 'rclone',
        secret: expect.objectContaining({ secretName: 'keys' }) as object,
      });
    }
  });

  it("save a backup to the volume even if rclone's Secret is missing", async () => {
    const { volumes } = podOf(await render(documented('Protect the data')), 'zkl-backup');
    expect(volumes).toContainEqual({ name: 'rclone', secret: { secretName: 'zkl-rclone', optional: true } });
  });

  // An umbrella chart's globals have the shapes that its other charts need.
  it.each([
    ['a', [{ name: 'a' }]],
    [[{ name: 'a', username: 'b', password: 'c' }], [{ name: 'a' }]],
    [['', null, 1, { name: '' }, { secretName: 'a' }, ['a']], undefined],
    [{ a: { registry: 'b' } }, undefined],
    [true, undefined],
  ])('take only names from global.imagePullSecrets %j', async (imagePullSecrets, expected) => {
    expect(podOf(await render({ global: { imagePullSecrets } }), 'zkl').imagePullSecrets).toEqual(expected);
  });

  it('ignore a global.imageRegistry that is no string', async () => {
    const objects = await renderPublished({ global: { imageRegistry: { url: 'mirror.example' } } });
    expect(imagesOf(objects)).toEqual(new Set(['ghcr.io/a/zkl:0.15.0']));
  });

  it.each([
    ['main-1a2b3c', 'zkl:0.15.0'],
    ['0.15.0', `zkl:1.0.${'9'.repeat(20)}`],
  ])('render with the appVersion %s and the image %s, which cannot be compared', async (appVersion, image) => {
    expect(imagesOf(await renderPublished({ image }, appVersion))).toEqual(new Set([image]));
  });

  it.each([
    [{}, 'mirror.example/a/zkl:0.15.0', 'mirror.example/rclone/rclone'],
    [{ backup: { remote: ':s3:a', rcloneImage: 'team/rclone:1' } }, 'mirror.example/a/zkl:0.15.0', 'team/rclone'],
    // These run with 0.10, which ignores the registry, so the mirror may not have their images.
    [{ image: 'team/zkl:1' }, 'team/zkl:1', 'docker.io/rclone/rclone'],
    [{ image: 'mirror.example/zkl:1' }, 'mirror.example/zkl:1', 'docker.io/rclone/rclone'],
    // An image that the user has pinned may look like the default.
    [{ image: 'ghcr.io/a/zkl:0.14.0', initialMembers: null }, 'ghcr.io/a/zkl:0.14.0', 'docker.io/rclone/rclone'],
  ])('with global.imageRegistry and %j, pull %s and %s', async (values, image, rclone) => {
    const common = { global: { imageRegistry: 'mirror.example' }, backup: { remote: ':s3:a' } };
    const images = imagesOf(await renderPublished({ ...common, ...values }));
    expect(images).toEqual(new Set([image, expect.stringMatching(`^${rclone}:`)]));
  });

  it("admit ZooKeeper's clients without TLS, but no server, and warn of a missing grant", async () => {
    const values = { image: 'zkl', ...documented("ZooKeeper's clients") };
    const { env } = podOf(await render(values), 'zkl').containers[0]!;
    expect(env).toContainEqual({ name: 'ZKL_TLS_MODE', value: 'optional' });
    expect(env).toContainEqual({ name: 'ZKL_TLS_PEERS', value: 'required' });
    const install = ['install', 'zkl', CHART, '--dry-run=client'];
    expect(await helm(install, values)).not.toContain('nothing yet');
    expect(await helm(install, { ...values, policy: {} })).toContain('nothing yet');
  });

  it("fit the manual's sample for cert-manager, whose CA outlasts its copies", () => {
    const sample = parseAllDocuments(blocksOf('kubernetes', 'cert-manager', 'yaml')[0]!);
    const [, root, , leaf] = sample.map((one) => (one.toJS() as { spec: Record<string, unknown> }).spec);
    expect(root).toMatchObject({ isCA: true, duration: '87600h', privateKey: { rotationPolicy: 'Never' } });
    const [makeSecrets = ''] = blocksOf('kubernetes', 'Without Helm')[0]!.split('\n');
    for (const name of leaf!['dnsNames'] as string[]) expect(makeSecrets).toContain(name);
  });
});
