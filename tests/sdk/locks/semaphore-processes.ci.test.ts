import { createClient } from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { startProgram } from '../start-program.ts';

it('two instances go on while the session of a killed third one lasts', { tags: 'signals' }, async () => {
  await using cluster = await Cluster.start(1);
  await using client = createClient({ endpoints: cluster.endpoints });
  const start = () => startProgram('permit-caller.ts', [cluster.endpoints.join(), '/partner', '5']);
  const ownersOf = async (path: string): Promise<bigint[]> =>
    (await client.listChildren(path, { withStat: true })).children.map(({ stat }) => stat!.ephemeralOwner);
  await using a = await start();
  await using b = await start();
  const untilBothGoOn = async (): Promise<void> => {
    const before = Math.max(a.lines.length, b.lines.length);
    await until(() => Math.min(a.lines.length, b.lines.length) > before + 50);
  };
  await untilBothGoOn();
  const live = new Set<bigint>();
  await until(async () => {
    for (const owner of await ownersOf('/partner/queue')) live.add(owner);
    return live.size === 2;
  });
  const ofVictim = async (path: string): Promise<number> => (await ownersOf(path)).filter((id) => !live.has(id)).length;

  await using victim = await start();
  await until(() => victim.lines.length > 50);
  // An instance that happens to occupy all permits does stop the others, so choose another moment.
  // At its turn it also has an entry for each spare permit, and those count as occupied.
  await until(async () => {
    victim.signal('SIGCONT');
    await client.exists('/');
    victim.signal('SIGSTOP');
    // A read could overtake the writes that the victim has already sent.
    for (let writes = 0; writes < 3; writes++) await client.put('/written', '');
    return (await ofVictim('/partner/permits')) <= 2 && (await ofVictim('/partner/queue')) === 1;
  });
  victim.signal('SIGKILL');
  await untilBothGoOn();
  expect(await ofVictim('/partner/queue')).toBe(1);
});
