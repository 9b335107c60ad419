import { describe, expect, it } from 'vitest';
import { MEMBERS_MAX, type MemberList } from '../core/member-list.ts';
import {
  ADDRESS_BYTES_MAX,
  decodeLoggedMemberList,
  decodeMemberList,
  encodeLoggedMemberList,
  encodeMemberList,
  MEMBER_LIST_BYTES_MAX,
  MemberListError,
} from './member-list-codec.ts';

const JOINT: MemberList = {
  voters: [[1], [258]],
  members: [
    { id: 1, address: 'a:1', wantsVote: true },
    { id: 258, address: 'é', wantsVote: false },
  ],
  removed: [1],
  highestId: 259,
};
const JOINT_BYTES = [3, 1, 2, 1, 1, 0, 1, 2, 1, 2, 1, 0, 3, 3, 0, 0x61, 0x3a, 0x31, 2, 1, 0, 2, 0, 0xc3, 0xa9];

describe('the encoding of a member list', () => {
  it('encodes a member list in the documented byte layout', () => {
    expect([...encodeMemberList(JOINT)]).toEqual(JOINT_BYTES);
    expect(decodeMemberList(Uint8Array.from(JOINT_BYTES))).toEqual(JOINT);
    const logged = { zxid: { epoch: 7, counter: 0 }, list: JOINT };
    expect([...encodeLoggedMemberList(logged)]).toEqual([7, 0, 0, 0, 0, 0, 0, 0, ...JOINT_BYTES]);
  });

  it('reaches its maximum size with the largest list, and keeps a byte order mark', () => {
    const ids = Array.from({ length: MEMBERS_MAX }, (_, index) => 65_535 - MEMBERS_MAX + 1 + index);
    const address = `\uFEFF${'x'.repeat(ADDRESS_BYTES_MAX - 3)}`;
    const members = ids.map((id) => ({ id, address, wantsVote: true, incarnation: '00ff00ff00ff000a' }));
    const list = { voters: [ids, ids], members, removed: [], highestId: 65_535 };
    const logged = { zxid: { epoch: 0xffff_ffff, counter: 0xffff_ffff }, list };
    const bytes = encodeLoggedMemberList(logged);
    expect(bytes.byteLength).toBe(MEMBER_LIST_BYTES_MAX);
    expect(decodeLoggedMemberList(bytes)).toEqual(logged);
  });

  it.each([
    ['x'.repeat(ADDRESS_BYTES_MAX + 1), /longer than 512 bytes/],
    ['\ud800', /not well-formed/],
  ])('rejects an address that could not be decoded again', (address, message) => {
    const members = JOINT.members.map((member) => ({ ...member, address }));
    expect(() => encodeMemberList({ ...JOINT, members })).toThrow(message);
  });

  it('rejects an incarnation that does not have 8 bytes', () => {
    const members = JOINT.members.map((member) => ({ ...member, incarnation: '02' }));
    expect(() => encodeMemberList({ ...JOINT, members })).toThrow(/16 hex digits/);
  });

  it('rejects bytes that are truncated, too long or not a well-formed list', () => {
    const bytes = encodeLoggedMemberList({ zxid: { epoch: 1, counter: 1 }, list: JOINT });
    for (let length = 0; length < bytes.byteLength; length++) {
      expect(() => decodeLoggedMemberList(bytes.slice(0, length))).toThrow(MemberListError);
    }
    const decode = (values: number[]) => () => decodeMemberList(Uint8Array.from(values));
    expect(decode([...JOINT_BYTES, 0])).toThrow(/extra bytes/);
    expect(decode(JOINT_BYTES.with(12, 8))).toThrow(/unknown flags/);
    expect(decode(JOINT_BYTES.with(4, 9))).toThrow(/not a member/);
    expect(decode(JOINT_BYTES.with(15, 0xff))).toThrow(/not valid UTF-8/);
  });
});
