import { expect, it, onTestFinished } from 'vitest';
import type { Replica } from '../../replica/replica.ts';
import { TestCluster, until } from '../../testing/peer-cluster.ts';
import { SessionTokens } from './session-tokens.ts';

it('resends a token that was lost with a peer connection that comes back at once', async () => {
  const cluster = await TestCluster.open([1, 2]);
  onTestFinished(() => cluster.close());
  const view = { ending: false };
  onTestFinished(() => void (view.ending = true));
  const session = { epoch: 1, counter: 1 };
  const tokensOf = (id: number, peer: number): SessionTokens =>
    new SessionTokens({
      transport: cluster.get(id).transport,
      membership: { peers: [peer] },
      state: { appliedZxid: session, session: () => ({}) },
      view,
    } as unknown as Replica);
  const [sender, receiver] = [tokensOf(1, 2), tokensOf(2, 1)];
  const events = await cluster.start();
  sender.set(session, 'first');
  await until(() => receiver.hashOf(session) === 'first');

  // The sender has not noticed yet, so it writes the token to a connection that nobody reads.
  cluster.disconnect(1, 2);
  sender.set(session, 'second');
  await until(() => receiver.hashOf(session) === 'second');
  expect(events.get(1)!.log.slice(0, 3)).toEqual(['up 2', 'lost 2', 'up 2']);
});
