import type { ConsensusNode, LogStore } from '@zkl/consensus';
import { ZnodeStateMachine, type Result } from '@zkl/state-machine';
import { expect, it } from 'vitest';
import { silentLogger } from '../../base/logger.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import type { TcpPeerTransport } from '../../peer/tcp-peer-transport.js';
import type { ControlMessage } from '../../peer/control-codec.js';
import { composeIdentity } from './compose-identity.js';

it.each([
  { peer: 1, isNamed: false },
  { peer: 2, isNamed: true },
])('a history that begins beside version $peer of the protocol has an id: $isNamed', ({ peer, isNamed }) => {
  const transport = {
    speaks: (version: number) => version <= 2,
    linkedSpeak: (version: number) => version <= peer,
  } as unknown as TcpPeerTransport;
  const { keeper } = composeIdentity({
    options: { serverId: 3, members: new Map() } as unknown as ServerOptions,
    logger: silentLogger,
    logStore: {} as unknown as LogStore,
    state: new ZnodeStateMachine(),
    node: () => ({}) as unknown as ConsensusNode<Result>,
    transport: () => transport,
    levelMax: 1,
    onEnd: () => undefined,
  });
  expect(keeper.firstWrite() !== undefined).toBe(isNamed);
});

it('an earlier leader that is heard late does not replace the candidate of the present one', async () => {
  const noted: unknown[] = [];
  const said: [number, ControlMessage][] = [];
  const node = { status: { leader: 2 } } as unknown as ConsensusNode<Result>;
  const transport = {
    say: (to: number, word: ControlMessage) => void said.push([to, word]),
  } as unknown as TcpPeerTransport;
  const parts = composeIdentity({
    options: { serverId: 3, members: new Map() } as unknown as ServerOptions,
    logger: silentLogger,
    logStore: { note: async (changes: unknown) => void noted.push(changes) } as unknown as LogStore,
    state: new ZnodeStateMachine(),
    node: () => node,
    transport: () => transport,
    levelMax: 1,
    onEnd: () => undefined,
  });
  parts.connect(transport);
  const candidateOf = (leader: number): ControlMessage => ({
    case: 'keepCandidate',
    value: new Uint8Array(16).fill(leader),
  });
  transport.onWord(2, candidateOf(2));
  transport.onWord(1, candidateOf(1));
  await new Promise((resolve) => setImmediate(resolve));
  expect(noted).toEqual([{ candidate: '02'.repeat(16) }]);
  expect(said).toEqual([[2, { case: 'candidateKept', value: new Uint8Array(16).fill(2) }]]);
});
