import {
  decodeLoggedMemberList,
  encodeLoggedMemberList,
  encodeSnapshotPrefix,
  MemberListError,
  splitSnapshot,
} from '@zkl/consensus';
import { sampleMemberList } from '@zkl/consensus/testing';
import * as fc from 'fast-check';
import { zxid } from '../../../packages/wire/src/testing/arbitraries.ts';
import { codeOf, must, type FuzzTarget } from '../engine/target.ts';

const logged = fc.record({ zxid, list: fc.integer({ min: 1, max: 7 }).map(sampleMemberList) });

const memberList: FuzzTarget = {
  name: 'member-list',
  covers: ['packages/consensus/src/node/member-list-codec.ts'],
  valid: logged.map(encodeLoggedMemberList),
  run: (input) => {
    try {
      const decoded = decodeLoggedMemberList(input);
      must(Buffer.compare(encodeLoggedMemberList(decoded), input) === 0, 'a member list with two encodings');
      return `${decoded.list.voters.length} sets`;
    } catch (error) {
      return codeOf(error, MemberListError);
    }
  },
};

const snapshotPrefix: FuzzTarget = {
  name: 'snapshot-prefix',
  covers: ['packages/consensus/src/node/snapshot/snapshot-prefix.ts'],
  valid: fc
    .tuple(logged, fc.uint8Array({ maxLength: 40 }))
    .map(([list, state]) => new Uint8Array(Buffer.concat([encodeSnapshotPrefix(list), state]))),
  run: async (input) => {
    const last = { epoch: 0xffff_ffff, counter: 0xffff_ffff };
    const reader = { zxid: last, sizeBytes: input.length, chunks: halvesOf(input), close: () => Promise.resolve() };
    try {
      const snapshot = await splitSnapshot(reader);
      const parts = snapshot.memberList === undefined ? [] : [encodeSnapshotPrefix(snapshot.memberList)];
      for await (const chunk of snapshot.chunks) parts.push(chunk);
      must(Buffer.concat(parts).equals(input), 'the list and the state do not add up to the snapshot');
      return snapshot.memberList === undefined ? 'state only' : 'list and state';
    } catch (error) {
      return codeOf(error, MemberListError);
    }
  },
};

async function* halvesOf(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  const middle = bytes.length >>> 1;
  for (const half of [bytes.subarray(0, middle), bytes.subarray(middle)]) yield await Promise.resolve(half);
}

/** The fuzz targets for member lists in log records, snapshots and peer messages. */
export const memberListTargets: readonly FuzzTarget[] = [memberList, snapshotPrefix];
