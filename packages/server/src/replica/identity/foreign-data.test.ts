import { expect, it, vi } from 'vitest';
import type { HandshakeInfo } from '../../peer/messages/handshake-info.ts';
import { PeerError } from '../../peer/peer-error.ts';
import { ClusterView } from '../cluster-view.ts';
import type { ReplicaCore } from '../replica-core.ts';
import { ForeignData } from './foreign-data.ts';

it.each(['aa', undefined])('a server with the UUID %s rejects clients while its cluster has other data', (history) => {
  const core = { node: { onStatus: vi.fn() }, membership: { selfId: 1 } } as unknown as ReplicaCore;
  const view = new ClusterView();
  view.open();
  const foreign = new ForeignData(core, { history, parent: undefined, status: undefined }, view);
  const theirs = { history: 'bb', logRecovered: true, serving: true, members: [1, 2, 3] } as unknown as HandshakeInfo;
  foreign.onPeerInfo(2, theirs, true, new PeerError('OTHER_HISTORY', 'the data differ'));
  expect(view.closed?.code).toBe('NOT_SYNCED');
  foreign.onPeerInfo(2, theirs, true);
  expect(view.closed).toBeUndefined();
});
