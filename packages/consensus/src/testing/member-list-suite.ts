import { expect } from 'vitest';
import { endOf, type Block } from '../core/block.ts';
import type { LoggedMemberList } from '../core/member-list.ts';
import { ZXID_ZERO } from '../core/zxid.ts';
import { encodeSnapshotPrefix } from '../node/snapshot/snapshot-prefix.ts';
import { comparableBlock, digest, inPieces, pattern, sampleMemberList } from './log-samples.ts';
import { type StoreTest } from './log-store-fixture.ts';

/** The part of the log store suite for stores that set `storesMemberLists`. Others skip it. */
export function memberListTests(testAny: StoreTest): void {
  const test: StoreTest = (title, run) =>
    testAny(title, (fixture, context) =>
      fixture.store.storesMemberLists === true ? run(fixture, context) : context.skip(),
    );
  logTests(test);
  snapshotTests(test);
}

function logTests(test: StoreTest): void {
  test('returns a members block with its list and an empty payload', async (fixture) => {
    const blocks = [fixture.maker.next(), fixture.maker.nextMembers(sampleMemberList(3)), fixture.maker.next()];
    await fixture.append(...blocks);
    expect(await fixture.readAll()).toEqual(blocks.map(comparableBlock));
    await fixture.reopen();
    expect(await fixture.readAll()).toEqual(blocks.map(comparableBlock));
  });

  test('recovers the last committed list and all later ones', async (fixture) => {
    // Each of these blocks records its predecessor as committed.
    const blocks = [3, 4, 5].map((size) => fixture.maker.nextMembers(sampleMemberList(size)));
    await fixture.append(blocks[0]!);
    expect((await fixture.reopen()).memberLists).toEqual([loggedIn(blocks[0]!)]);
    await fixture.append(...blocks.slice(1));
    expect((await fixture.reopen()).memberLists).toEqual(blocks.slice(1).map(loggedIn));
  });

  test('forgets a member list when its block is truncated from the log', async (fixture) => {
    const uncommitted = { committedEpoch: 0, committedCounter: 0 };
    const blocks = [3, 4].map((size) => ({ ...fixture.maker.nextMembers(sampleMemberList(size)), ...uncommitted }));
    await fixture.append(...blocks);
    await fixture.store.write({ truncateTo: endOf(blocks[0]!), blocks: [] });
    expect((await fixture.reopen()).memberLists).toEqual([loggedIn(blocks[0]!)]);
    await fixture.store.write({ truncateTo: ZXID_ZERO, blocks: [] });
    expect((await fixture.reopen()).memberLists).toBeUndefined();
  });
}

function snapshotTests(test: StoreTest): void {
  test('recovers the list of a snapshot, however much of the log was purged', async (fixture) => {
    const block = fixture.maker.nextMembers(sampleMemberList(3));
    await fixture.append(block);
    for (let round = 0; round < 4; round++) {
      await fixture.append(...fixture.maker.several(4, { payloadBytes: 3_000 }));
      await fixture.store.saveSnapshot(fixture.maker.last, [
        encodeSnapshotPrefix(loggedIn(block)),
        pattern(100, round),
      ]);
    }
    const later = fixture.maker.nextMembers(sampleMemberList(4));
    await fixture.append(later);
    expect((await fixture.reopen()).memberLists).toEqual([block, later].map(loggedIn));
  });

  test('replaces all lists with that of an installed snapshot, and keeps its bytes', async (fixture) => {
    await fixture.append(fixture.maker.nextMembers(sampleMemberList(3)));
    const installed = { zxid: { epoch: 2, counter: 0 }, list: sampleMemberList(5) };
    const bytes = Uint8Array.from([...encodeSnapshotPrefix(installed), ...pattern(100, 1)]);
    await fixture.store.installSnapshot({ epoch: 2, counter: 9 }, inPieces(bytes, 7));
    expect((await fixture.reopen()).memberLists).toEqual([installed]);
    expect((await fixture.readSnapshot())?.state).toBe(digest(bytes));
    await fixture.store.installSnapshot({ epoch: 3, counter: 1 }, inPieces(pattern(100, 2), 7));
    expect((await fixture.reopen()).memberLists).toBeUndefined();
  });
}

function loggedIn(block: Block): LoggedMemberList {
  return { zxid: endOf(block), list: block.members! };
}
