import { expect, it, vi } from 'vitest';
import { ClusterUuids } from './cluster-uuids.ts';
import type { Endpoint } from './endpoint.ts';
import type { ReportedIdentity } from './reported-identity.ts';
import type { Router } from './router.ts';

const history = new Uint8Array(16).fill(1);
const NAME = { clusterId: 'main', serverId: 2, members: [{ serverId: 2, address: 'second:7001' }] };

it.each<[string, ReportedIdentity, boolean[][]]>([
  ['for good by its UUID', { history }, [[true]]],
  ['only for a while by its name', NAME, [[false]]],
  ['only for a while by its name and an empty UUID', { ...NAME, history: new Uint8Array(0) }, [[false]]],
  ['in no way by a response without either', {}, []],
])('a discovered server is verified %s', (_name, told, proofs) => {
  const uuids = new ClusterUuids({} as Router);
  uuids.admits({ isProven: true } as Endpoint, { ...NAME, history });
  const proved = vi.fn<Endpoint['proved']>();
  uuids.admits({ isTold: true, serverId: 2, proved } as unknown as Endpoint, told);
  expect(proved.mock.calls).toEqual(proofs);
});
