/** Takes the screenshots of the console for the docs, from a real cluster with example clients. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { ReadWriteLock } from '@zkl/client-sdk/recipes/read-write-lock';
import { Semaphore } from '@zkl/client-sdk/recipes/semaphore';
import { launchChromium } from '../../browser/browser.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster, type Cluster } from '../../support/cluster.ts';
import { blockHandover, openSession, waitInQueue } from '../clients.ts';

const pathOf = (name: string): string => fileURLToPath(new URL(`../../../docs/${name}`, import.meta.url));

async function takeLocks(cleanup: Cleanup, { endpoints }: Cluster): Promise<void> {
  const named = (name: string) => openSession(cleanup, { endpoints, name });
  const [a, b] = [await named('billing-1#870'), await named('billing-2#926')];
  await new Lock(a, '/locks/invoices').acquire();
  await new Lock(b, '/locks/ledger').acquire();
  await waitInQueue(a, '/locks/ledger');
  await waitInQueue(b, '/locks/invoices');
  await waitInQueue(await named('billing-3#67'), '/locks/invoices');
  await new Lock(await named('mailer-1#756'), '/leaders/mailer').acquire();
  for (let n = 2; n <= 7; n++) await waitInQueue(await named(`mailer-${n}#${n * 131}`), '/leaders/mailer');
  for (const name of ['search-1#525', 'search-2#862'])
    await new ReadWriteLock(await named(name), '/locks/catalog').acquireRead();
  const writer = await named('import#153');
  await waitInQueue(writer, '/locks/catalog', () => new ReadWriteLock(writer, '/locks/catalog').acquireWrite());
  await new Semaphore(await named('reports-1#379'), '/locks/exports', 2).acquire();
}

async function write(cluster: Cluster, seconds: number): Promise<void> {
  await using client = cluster.client({ timeoutMs: 60_000 });
  for (let tick = 0; tick < seconds * 4; tick++) {
    const length = Math.round(22 + 9 * Math.sin(tick / 11) + 14 * Math.random());
    const creates = Array.from({ length }, () => client.create('/order-', '{}', { sequential: true }));
    await Promise.all([...creates, sleep(250)]);
  }
}

await using cleanup = new Cleanup();
const cluster = await startCluster(cleanup, 5, {
  console: 'on',
  clusterId: 'shop',
  timing: { electionTimeoutMs: 2_000 },
});
const browser = cleanup.use(await launchChromium());
await takeLocks(cleanup, cluster);
await write(cluster, 38);
await cluster.kill([await cluster.untilLeader()]);
await write(cluster, 18);
const writing = write(cluster, 8);
const page = await browser.newPage({ viewport: { width: 1440, height: 830 }, reducedMotion: 'reduce' });
await page.goto(cluster.url([...cluster.servers.keys()][0]!));
await page.getByText('replicas agree').waitFor();
await page.evaluate('document.fonts.ready');
await page.screenshot({ path: pathOf('console.png') });
await writing;
await blockHandover(cleanup, { endpoints: cluster.endpoints }, '/orders');
await page.setViewportSize({ width: 1440, height: 780 });
await page.getByRole('link', { name: 'Locks' }).click();
await page.getByText('did not release 8 partitions').waitFor();
await page.screenshot({ path: pathOf('console-locks.png') });
