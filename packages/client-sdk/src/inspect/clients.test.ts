import { create } from '@bufbuild/protobuf';
import { ClientsState, ListClientsResponseSchema } from '@zkl/protocol';
import { expect, it } from 'vitest';
import { missingClientsNotes, toClientList } from './clients.ts';

it('adds up the servers, puts the busiest owner first, and says whose clients are missing', () => {
  const quiet = { address: '10.0.0.1', watches: 1, sessions: 1, attachedSessions: 1 };
  const servers = [
    { serverId: 1, state: ClientsState.COMPLETE, clients: [quiet, { caller: 'app', watches: 5, sessions: 2 }] },
    { serverId: 2, state: ClientsState.PARTIAL, clients: [{ caller: 'app', watches: 7, attachedSessions: 3 }] },
    { serverId: 4, state: ClientsState.NO_RESPONSE },
  ];
  const list = toClientList(create(ListClientsResponseSchema, { servers }));
  expect(list.clients).toMatchObject([
    { caller: 'app', watches: 12, sessions: 3, serverIds: [1, 2] },
    { address: '10.0.0.1', watches: 1, sessions: 1, serverIds: [1] },
  ]);
  expect(missingClientsNotes(list)).toEqual([
    'Server 2 reported only its 200 busiest owners.',
    'Server 4 did not respond, so its clients are missing.',
  ]);
});
