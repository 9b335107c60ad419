import { expect, it } from 'vitest';
import type { Client } from '../client/api/client.js';
import { type ChangeListing, listChanges } from './list-changes.js';

/** A page with one change, as a server of release 0.12 or a later one sends it. */
function page(zxid: bigint, reportsAuthors: boolean, more = {}) {
  const changes = [{ path: '/a', zxid, author: reportsAuthors ? 7n : 0n }];
  const zxids = { rememberedAfterZxid: 0n, archivedThroughZxid: 0n, partialThroughZxid: 0n, epochEndZxids: [] };
  return { changes, reportsAuthors, nextCursor: '', changesSinceMs: 0, ...zxids, ...more };
}

/** @param others - What each server responds when it is asked directly. */
function list(pages: object[], others: object[] = []): Promise<ChangeListing> {
  const clusterAccess = {
    route: { kind: 'any' },
    options: {},
    router: { endpoints: others.map((_, serverId) => ({ serverId })) },
    read: () => Promise.resolve(pages.shift()),
    ask: ({ serverId }: { serverId: number }) => Promise.resolve(others[serverId]),
  };
  const client = { caller: { clusterAccess, rooted: String, unrooted: String } } as unknown as Client;
  return listChanges(client, '/a', 9n, ({ hasAuthors }) => hasAuthors, {});
}

it('a listing has no author at all if an older server has sent one of its pages', async () => {
  expect(await list([page(1n, true, { nextCursor: 'more' }), page(2n, false)])).toMatchObject({
    hasAuthors: false,
    changes: [{ author: 0n }, { author: 0n }],
  });
});

it('a server with authors is preferred if they are needed, although an older one remembers more', async () => {
  const others = [page(2n, true, { rememberedAfterZxid: 1n }), page(2n, false)];
  expect(await list([page(2n, false)], others)).toMatchObject({ hasAuthors: true, changes: [{ author: 7n }] });
});
