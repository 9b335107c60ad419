import { expect, it } from 'vitest';
import { CLIENT as OPENER } from '../../testing/test-write-rules.ts';
import { permitFor } from '../../testing/test-permit.ts';
import { SessionClients } from './session-clients.ts';

const CLIENT = { name: '', caller: '', address: '', protocol: 'zkl', attachment: 1 };
const session = (counter: number) => ({ epoch: 1, counter });

it('keeps 128 characters of a name, as valid text', () => {
  const clients = new SessionClients(() => true);
  clients.set(session(1), { ...CLIENT, name: `x${'😀'.repeat(1_000)}` });
  expect(clients.get(session(1))?.name).toBe(`x${'😀'.repeat(63)}\ufffd`);
});

it('forgets ended sessions as new ones attach, and keeps the open ones', () => {
  let newest = 0;
  const clients = new SessionClients(({ counter }) => counter <= 10 || counter === newest);
  for (newest = 1; newest <= 10_000; newest++) clients.set(session(newest), CLIENT);
  const kept = Array.from({ length: 10_001 }, (_, counter) => counter).filter((counter) =>
    clients.get(session(counter)),
  );
  expect(kept.slice(0, 10)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  expect(kept.length).toBeLessThan(50);
});

it('records who opened a session, unless a stream has attached it already', () => {
  const clients = new SessionClients(() => true);
  const { permit } = permitFor('/');
  Object.assign(permit.origin, { isZooKeeper: true });
  clients.set(session(1), CLIENT);
  for (const counter of [1, 2]) clients.onOpened(session(counter), { ...OPENER, permit });
  expect([1, 2].map((counter) => clients.get(session(counter)))).toMatchObject([CLIENT, { protocol: 'zookeeper' }]);
});
