import type { ClusterMembers, Member } from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { AccessDenied, type Ordinals } from './kubernetes-api.ts';
import { parsePodAddress } from './pod-address.ts';
import { removeSurplusPods, type ScaleDownOptions } from './remove-surplus-servers.ts';

const addressOf = (ordinal: number): string => `zkl-${ordinal}.zkl.shop.svc:7001`;

/** By id. Pod 4 joined before pod 3, and the last three are not pods of this StatefulSet. */
const ADDRESSES = [...[0, 1, 2, 4, 3].map(addressOf), 'zkl-4.zkl.other.svc:7001', 'db-4.zkl.shop.svc:7001', '[::1]:7'];
const MEMBERS = ADDRESSES.map((address, index) => ({ serverId: index + 1, address }) as Member);
const LEADERS_LIST = { serverId: 1, leaderId: 1, failuresTolerated: 2, changing: false, members: MEMBERS };

interface Script {
  /** The API's successive responses. In each script the last entry repeats. */
  readonly replicas: (number | Ordinals | Error)[];
  readonly lists?: Partial<ClusterMembers>[];
  readonly removals?: (Error | undefined)[];
}

function runHook(ordinal: number, script: Script, options: Partial<ScaleDownOptions> = {}) {
  const { replicas, lists = [{}], removals = [undefined] } = script;
  const next = <T>(entries: (T | Error)[]): Promise<T> => {
    const entry = entries.length > 1 ? entries.shift() : entries[0];
    return entry instanceof Error ? Promise.reject(entry) : Promise.resolve(entry as T);
  };
  const requests: (readonly number[])[] = [];
  const result = removeSurplusPods({
    pod: parsePodAddress(addressOf(ordinal))!,
    waitMs: 600_000,
    pauseMs: 1,
    readOrdinals: () => next(replicas).then((one) => (typeof one === 'number' ? { start: 0, replicas: one } : one)),
    connect: async () => ({
      members: async () => ({ ...LEADERS_LIST, ...(await next(lists)) }) as ClusterMembers,
      removeMembers: (ids) => {
        requests.push(ids);
        return next(removals);
      },
    }),
    ...options,
  });
  return { result, requests };
}

it.each([
  ['a restart', 4, 5],
  ['a restart of a pod that stays during a scale-down', 2, 3],
  ['scaling to 0', 4, 0],
])('%s does not even contact the cluster', async (_, ordinal, replicas) => {
  const connect = () => Promise.reject(new Error('connected'));
  const { result } = runHook(ordinal, { replicas: [replicas] }, { connect, waitMs: 1 });
  expect(await result).toEqual({ leaves: false, removed: [] });
});

it.each([
  [4, 4, [4]],
  [3, 3, [4, 5]],
  [1, 1, [2, 3, 4, 5]],
  [0, { start: 1, replicas: 4 }, [1]],
])('pod %d with replicas %j removes the ids %j in one change', async (ordinal, replicas, ids) => {
  const { result, requests } = runHook(ordinal, { replicas: [replicas] });
  expect(await result).toEqual({ leaves: true, removed: ids });
  expect(requests).toEqual([ids]);
});

it('retries until the API, the leader and the removal succeed', async () => {
  const { result, requests } = runHook(4, {
    replicas: [new Error('HTTP 503'), new AccessDenied('HTTP 403'), 3],
    removals: [new Error('no quorum'), undefined],
  });
  expect(await result).toEqual({ leaves: true, removed: [4, 5] });
  expect(requests).toHaveLength(2);
});

it('believes only a serving leader that the pod is not a member', async () => {
  const members = MEMBERS.slice(0, 3);
  const stale = { members, serverId: 2, failuresTolerated: undefined };
  const lists = [{ ...stale, leaderId: 0 }, { members, changing: true }, stale, {}];
  expect(await runHook(4, { replicas: [3], lists }).result).toEqual({ leaves: true, removed: [4, 5] });
  expect(await runHook(4, { replicas: [3], lists: [{ members }] }).result).toEqual({ leaves: true, removed: [] });
});

it('asks the other servers if one has withdrawn and knows no leader', async () => {
  const withdrawn = { serverId: 2, leaderId: 0, failuresTolerated: undefined };
  const { result } = runHook(4, { replicas: [3], lists: [withdrawn, {}, withdrawn] }, { waitMs: 0 });
  expect(await result).toEqual({ leaves: true, removed: [4, 5] });
});

it.each([
  ['before the removal', [3, 5], 0],
  ['before a retry', [3, 3, 5], 1],
])('removes nobody if the StatefulSet is scaled up again %s', async (_, replicas, attempts) => {
  const { result, requests } = runHook(4, { replicas, removals: [new Error('no quorum')] });
  expect(await result).toEqual({ leaves: false, removed: [] });
  expect(requests).toHaveLength(attempts);
});

it('gives up at the deadline with the reason, and early if access stays denied', async () => {
  const late = runHook(4, { replicas: [3], removals: [new Error('no quorum')] }, { waitMs: 20 });
  await expect(late.result).rejects.toMatchObject({
    message: 'no quorum',
    hint: expect.stringContaining('scale it back up') as string,
  });
  await expect(runHook(4, { replicas: [new AccessDenied('HTTP 403')] }).result).rejects.toMatchObject({
    hint: expect.stringContaining('the verb get') as string,
  });
});

it.each(['', 'db1.example:7001', '10.0.0.1:7001', 'zkl-01.zkl:7001', 'zkl-1.zkl', '../x-1:7001'])(
  '"%s" is not the address of a pod',
  (address) => expect(parsePodAddress(address)).toBeUndefined(),
);
