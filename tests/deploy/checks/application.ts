import type { IPodSpec } from 'kubernetes-models/v1';
import { expect, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import { PATIENTLY } from '../support.ts';
import type { TestKubernetes } from './test-kubernetes.ts';

/** Follows a flag, runs a migration once, and holds a lock. It prints each event. */
const PROGRAM = `const { createClient, jsonCodec, liveValue, runOnce, withLock } = require('/opt/zkl');
process.on('SIGTERM', () => process.exit());
(async () => {
  const chroot = '/billing/' + process.argv[1];
  const first = createClient();
  await first.create(chroot + '/flag', '"on"', { parents: true });
  await first.close();

  const client = createClient({ chroot, sessionTimeoutMs: 20000 });
  const flag = await liveValue(client, '/flag', { schema: jsonCodec(), default: 'default' });
  let last;
  setInterval(() => flag.value === last || console.log('flag', (last = flag.value)), 50);
  for (let attempt = 0; attempt < 100; attempt++) {
    try {
      await runOnce(client, 'migration', 'v1', () => console.log('migration v1'), { keepMs: 86_400_000 });
      await withLock(client, '/lock', async ({ token, signal }) => {
        console.log('acquired ' + token);
        await events.once(signal, 'abort');
        console.log('lost ' + token);
      });
    } catch (error) {
      console.error(error.message);
    }
  }
})();`;

/** Returns the values of the application's events of one kind so far. */
export type Events = (kind: 'flag' | 'migration' | 'acquired' | 'lost') => string[];

/**
 * Starts a pod in the namespace `shop` with the settings in the release's notes, until the end of
 * the test. Resolves once it holds the lock `/billing/NAME/lock`.
 */
export async function startApplication(
  { api, runner, type }: TestKubernetes,
  name: string,
  release = 'zkl',
): Promise<Events> {
  const notes = await type(`helm get notes ${release} -n coordination`);
  const settings = parse(/^ +containers:.*?\n\n/ms.exec(notes)![0]) as IPodSpec;
  const container = {
    ...settings.containers[0],
    name,
    image: 'application',
    command: ['node', '--eval', PROGRAM, name],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  };
  const spec: IPodSpec = {
    ...settings,
    containers: [container],
    serviceAccountName: 'billing',
    securityContext: { runAsNonRoot: true, runAsUser: 1, runAsGroup: 1, seccompProfile: { type: 'RuntimeDefault' } },
  };
  await api('POST', '/api/v1/namespaces/shop/pods', { metadata: { name }, spec });
  onTestFinished(() => api('DELETE', `/api/v1/namespaces/shop/pods/${name}`));
  const pod = await vi.waitUntil(() => runner.running.get(`shop/${name}`), PATIENTLY);
  const events: Events = (kind) => pod.stdout().match(new RegExp(`(?<=^${kind} ).*`, 'gm')) ?? [];
  const hasStarted = () => events('acquired').length > 0 && events('flag').length > 0;
  await vi.waitUntil(() => hasStarted() || pod.child.exitCode !== null, PATIENTLY);
  expect(events('acquired'), pod.log()).toHaveLength(1);
  return events;
}
