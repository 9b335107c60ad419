import { ZnodeStateMachine } from '@zkl/state-machine';
import { expect, it } from 'vitest';
import { silentLogger } from '../../base/logging/logger.ts';
import type { ControlMessage } from '../../peer/messages/control-codec.ts';
import { PeerHandlers } from '../../peer/session/peer-handlers.ts';
import { Membership } from '../membership.ts';
import type { ReplicaCore } from '../replica-core.ts';
import { composeIdentity } from './compose-identity.ts';

function identityWith(core: Partial<Record<keyof ReplicaCore, unknown>>) {
  const base = { options: { serverId: 3 }, logger: silentLogger, logStore: {}, levelMax: 1 };
  const node = { onStatus: () => undefined, status: { leader: 2 } };
  const all = { ...base, node, membership: new Membership(3, new Map()), state: new ZnodeStateMachine(), ...core };
  return composeIdentity(all as ReplicaCore, {
    digests: () => [],
    onFatal: () => undefined,
    onConflict: () => undefined,
    resync: () => undefined,
  });
}

it('a delayed message from a former leader does not replace the candidate of the current one', async () => {
  const stored: unknown[] = [];
  const sent: [number, ControlMessage][] = [];
  const handlers = new PeerHandlers();
  identityWith({
    logStore: { note: async (changes: unknown) => void stored.push(changes) },
    transport: {
      on: handlers.on.bind(handlers),
      sendControl: (to: number, message: ControlMessage) => void sent.push([to, message]),
    },
  });
  for (const leader of [2, 1]) {
    handlers.dispatchControl(leader, { case: 'keepCandidate', value: new Uint8Array(16).fill(leader) });
  }
  await new Promise((resolve) => setImmediate(resolve));
  expect(stored).toEqual([{ candidate: '02'.repeat(16) }]);
  expect(sent).toEqual([[2, { case: 'candidateKept', value: new Uint8Array(16).fill(2) }]]);
});
