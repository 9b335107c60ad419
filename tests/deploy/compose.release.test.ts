/** Runs the services of the Compose file as processes, each in its own namespaces. */
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { createNetwork } from './network.ts';
import { canRunPods, Pods, type Pod } from './pods.ts';
import { blocksOf, imageSettings, kill, PATIENTLY, readSource, run } from './support.ts';

interface Service {
  readonly hostname: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly healthcheck: { readonly test: readonly string[] };
  readonly ports: readonly [string];
  readonly volumes: readonly [string];
}

const text = readSource('deploy/compose/compose.yaml').replace(/\$\{ZKL_PEER_SECRET:.*\}/, 'a-secret-for-this-test');
const { services } = parse(text, { merge: true }) as { services: Record<string, Service> };

const namespace = { name: 'zkl', secret: () => undefined, configMap: () => undefined, claim: (name: string) => name };

function startService(pods: Pods, name: string): Promise<Pod> {
  const { hostname, environment, volumes } = services[name]!;
  const [claimName = '', mountPath = ''] = volumes[0].split(':');
  const [runAsUser = 0, runAsGroup = 0] = imageSettings().user.split(':').map(Number);
  const env = Object.entries(environment).map(([key, value]) => ({ name: key, value }));
  const containers = [{ name, env, volumeMounts: [{ name: 'data', mountPath }] }];
  const claims = [{ name: 'data', persistentVolumeClaim: { claimName } }];
  return pods.start(
    namespace,
    { hostname, securityContext: { runAsUser, runAsGroup }, containers, volumes: claims },
    name,
  );
}

it.skipIf(!canRunPods())('three services become healthy, serve the host, and keep their data', async () => {
  await using cleanup = new Cleanup();
  const folder = await temporaryDirectory(cleanup);
  const programs = join(folder, 'programs');
  mkdirSync(join(programs, 'bin'), { recursive: true });
  symlinkSync(process.env['CLI_PROGRAM_UNDER_TEST']!, join(programs, 'bin/zkl'));
  symlinkSync(process.env['ZKL_SERVER_PROGRAM']!, join(programs, 'bin/zkl-server'));
  const network = await createNetwork(cleanup);
  const pods = new Pods({ cleanup, folder, programs, network, resolvesHostNames: true });

  const running = new Map<string, Pod>();
  const checkHealth = (name: string) => running.get(name)!.exec(...services[name]!.healthcheck.test.slice(1));
  const up = async (): Promise<void> => {
    for (const name of Object.keys(services)) running.set(name, await startService(pods, name));
    for (const name of running.keys()) await expect.poll(() => checkHealth(name), PATIENTLY).toBe('');
  };
  // The host cannot resolve the services' names. Each published port stands for its container's.
  const onHost = (...words: string[]): Promise<string> => {
    let endpoints = /ZKL_ENDPOINTS=(.*)/.exec(blocksOf('deploy', 'Compose')[0]!)![1]!;
    for (const [name, { address }] of running) {
      const [, published = '', port] = /^(.*):(\d+)$/.exec(services[name]!.ports[0])!;
      endpoints = endpoints.replace(published, `${address}:${port}`);
    }
    const zkl = [process.execPath, join(programs, 'bin/zkl'), '--endpoints', endpoints, '--timeout', '60000'];
    return run([...network.enter, ...zkl, ...words]);
  };

  await up();
  await onHost('create', '/with-three');
  await kill(running.get('zkl-3')!);
  await onHost('create', '/with-two');
  expect(await running.get('zkl-2')!.stop()).toBe(0);
  await expect.poll(() => checkHealth('zkl-1').catch(() => 'unhealthy'), PATIENTLY).toBe('unhealthy');
  expect(await running.get('zkl-1')!.stop()).toBe(0);
  await up();
  expect(await running.get('zkl-3')!.exec('zkl', 'ls', '/', '--timeout', '60000')).toMatch(/with-three\s+with-two/);
});
