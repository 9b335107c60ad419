import { create } from '@bufbuild/protobuf';
import { peerV1 } from '@zkl/protocol';
import { zxidFromBigint, zxidToBigint } from '../../base/zxid-codec.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Owners } from './per-owner-accounting.ts';
import type { ReplicatedLimits } from './session-client-id-limits.ts';

const IDS_PER_PING_MAX = 4_096;
/** This many of the longest client ids fit into the smallest frame. */
const IDS_PER_MESSAGE_MAX = 200;
/** These addresses mean a different machine to each server. */
const LOCAL_ADDRESSES: ReadonlySet<string> = new Set(['', '127.0.0.1', '::1']);

/**
 * Makes the servers report to each other who owns sessions and client ids, so that a leaking client
 * gets its share of a reserve only once, whichever server it reaches.
 */
export function exchangeCharges(
  { transport, membership, view }: Pick<Replica, 'transport' | 'membership' | 'view'>,
  limits: ReplicatedLimits,
  owners: Owners,
): void {
  transport.on('ownerCharges', (_from, { caller, address, sessionIds, clientIds }) =>
    limits.onReported({ owner: owners.named(caller, address), sessions: sessionIds.map(zxidFromBigint), clientIds }),
  );
  transport.on('peerUp', () => limits.reportAllAgain());
  transport.on('ping', () => {
    // A state that is behind lacks reported client ids, and their charges would be dropped.
    if (!view.isCurrent) return;
    for (const { owner, sessions, clientIds } of limits.takeUnreported(IDS_PER_PING_MAX)) {
      const { caller, address } = owner;
      if (caller === '' && LOCAL_ADDRESSES.has(address)) continue;
      for (let at = 0; at < Math.max(sessions.length, clientIds.length); at += IDS_PER_MESSAGE_MAX) {
        const value = create(peerV1.OwnerChargesSchema, {
          caller,
          address,
          sessionIds: sessions.slice(at, at + IDS_PER_MESSAGE_MAX).map(zxidToBigint),
          clientIds: clientIds.slice(at, at + IDS_PER_MESSAGE_MAX),
        });
        for (const peer of membership.peers) transport.sendControl(peer, { case: 'ownerCharges', value });
      }
    }
  });
}
