// @module-tag stepped-clock
import { create } from '@bufbuild/protobuf';
import {
  GetHistoryResponseSchema,
  ListMembersResponseSchema,
  type GetHistoryRequest,
  type GetHistoryResponse,
} from '@zkl/protocol';
import { expect, it } from 'vitest';
import type { HistoryOptions } from '../../base/api/znode-history.ts';
import type { OpenChannel, UnaryResult } from '../../transport/channel/channel.ts';
import { createClientOver } from '../create-client-over.ts';

const members = [1, 2, 3].map((serverId) => ({ serverId, address: `10.0.0.${serverId}:7001` }));
const refused = { kind: 'refused', code: 'unimplemented', message: 'No such procedure', detail: undefined } as const;

/**
 * Three servers, of which the first one leads: what each remembers; undefined for one that does not
 * know the call.
 */
function serversThatRemember(after: readonly (bigint | undefined)[], floor?: bigint): OpenChannel {
  return ({ url }) => {
    const serverId = Number(/10\.0\.0\.(\d)/.exec(url)?.[1]);
    const about = { serverId, leaderId: 1, epoch: 1 };
    const remembered = after[serverId - 1];
    const answer = (request: GetHistoryRequest): UnaryResult<GetHistoryResponse> => {
      if (remembered === undefined) return refused;
      const until = request.untilZxid ?? 100n;
      const known = [90n, 60n, 30n].filter((zxid) => zxid > remembered && zxid <= until);
      const versions = [...known, 0n].map((zxid) => ({
        zxid,
        stat: { mzxid: zxid },
        data: Uint8Array.of(Number(zxid)),
      }));
      const page = versions.slice(0, request.pageSize);
      const message = create(GetHistoryResponseSchema, {
        header: { ...about, zxid: 100n },
        versions: page,
        more: page.length < versions.length,
        rememberedAfterZxid: floor ?? remembered,
      });
      return { kind: 'answer', message };
    };
    return {
      aliveAtMs: 0,
      unary: (method, request, _timeoutMs, onResult) => {
        const list = create(ListMembersResponseSchema, { ...about, members });
        const result =
          method.name === 'ListMembers'
            ? { kind: 'answer', message: list }
            : answer(request as unknown as GetHistoryRequest);
        queueMicrotask(() => onResult(result as never));
        return () => false;
      },
      probe: () => undefined,
      close: () => undefined,
    };
  };
}

const clientOf = (...after: (bigint | undefined)[]) =>
  createClientOver(serversThatRemember(after), { endpoints: ['10.0.0.1:7001'], stream: false, timeoutMs: 2_000 });

it('is asked of the other servers when the leader has forgotten it', async () => {
  await using client = clientOf(80n, 20n, 50n);
  const { versions, rememberedAfter, serverId } = await client.history('/a');
  expect([serverId, rememberedAfter, versions.map(({ zxid }) => zxid)]).toEqual([2, 20n, [90n, 60n, 30n, undefined]]);
  expect((await client.get('/a', { at: 45n })).data).toEqual(Uint8Array.of(30));
  await expect(client.get('/a', { at: 10n })).rejects.toMatchObject({
    code: 'HISTORY_GONE',
    message: expect.stringContaining('every change after 0x14') as string,
  });
});

it('comes from the server with the oldest versions if all change histories are equally long', async () => {
  const options = { endpoints: ['10.0.0.1:7001'], stream: false };
  await using client = createClientOver(serversThatRemember([80n, 20n, 50n], 95n), options);
  expect((await client.history('/a')).serverId).toBe(2);
  expect((await client.get('/a', { at: 45n })).data).toEqual(Uint8Array.of(30));
});

it('comes from those that know the call, while others run an earlier release', async () => {
  await using client = clientOf(80n, undefined, 50n);
  expect((await client.history('/a')).rememberedAfter).toBe(50n);
});

it('is refused in clear words by servers of an earlier release', async () => {
  await using client = clientOf(undefined, undefined, undefined);
  const refusal = { code: 'UNIMPLEMENTED', message: expect.stringContaining('runs an earlier release') as string };
  await expect(client.history('/a')).rejects.toMatchObject(refusal);
  await expect(client.get('/a', { at: 5n })).rejects.toMatchObject(refusal);
});

it.each<[HistoryOptions, string]>([
  [{ limit: 0 }, 'Invalid limit: 0'],
  [{ limit: 10_001 }, 'Invalid limit: 10001'],
  [{ until: 5 as never }, 'Invalid until: 5'],
  [{ at: 5n } as HistoryOptions, 'no option "at"'],
])('does not take %o', async (options, reason) => {
  await using client = clientOf(1n, 1n, 1n);
  await expect(client.history('/a', options)).rejects.toThrow(reason);
});
