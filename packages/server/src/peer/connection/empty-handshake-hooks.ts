import { ZXID_ZERO } from '@zkl/consensus';
import type { HandshakeHooks } from './handshake.ts';

/**
 * Handshake hooks for a transport without a replica, as in tools and tests. They send empty
 * handshake info and accept every peer.
 */
export const EMPTY_HANDSHAKE_HOOKS: HandshakeHooks = {
  localInfo: (_to, isQuery) => ({
    release: '',
    level: 0,
    levelMax: 0,
    levelPrepared: 0,
    levelPlan: 'wait',
    valueBytesPossible: 0,
    members: [],
    membersZxid: undefined,
    isRestoring: false,
    mayBootstrap: false,
    address: '',
    listedAddress: '',
    isQuery,
    logRecovered: false,
    serving: false,
    empty: true,
    currentEpoch: 0,
    committed: ZXID_ZERO,
    history: undefined,
    parent: undefined,
    candidate: undefined,
    epochs: [],
    digests: [],
    dataIncarnation: '',
    remembered: undefined,
    limits: { valueBytesMax: 0, sessionsMax: 0 },
  }),
  onPeerInfo: () => undefined,
};
