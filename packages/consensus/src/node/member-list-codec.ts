/**
 * The one encoding of a member list, used in log records, snapshots, backups and peer messages.
 * All integers are little-endian.
 *
 *   list:    uint16 highest id, uint8 set count, the sets, uint8 member count, the members
 *   set:     uint8 number of voters, uint16 id of each
 *   member:  uint16 id, uint8 flags, uint16 length of the address, the address in UTF-8,
 *            and with flag 4 the 8 bytes of its incarnation
 *
 * A logged list is the uint32 epoch and the uint32 counter of its zxid, followed by the list.
 */
import { memberListFault, MEMBERS_MAX, type LoggedMemberList, type MemberList } from '../core/member-list.ts';

const FLAG_WANTS_VOTE = 1;
const FLAG_REMOVED = 2;
const FLAG_INCARNATION = 4;
const INCARNATION_BYTES = 8;
const ZXID_BYTES = 8;

/** The maximum length of a member's address, in bytes of UTF-8. */
export const ADDRESS_BYTES_MAX = 512;

/** The maximum length of an encoded member list, including its zxid. */
export const MEMBER_LIST_BYTES_MAX =
  ZXID_BYTES + 4 + 2 * (1 + 2 * MEMBERS_MAX) + MEMBERS_MAX * (5 + ADDRESS_BYTES_MAX + INCARNATION_BYTES);

/** A member list cannot be encoded, or bytes are not the encoding of one. */
export class MemberListError extends Error {
  override readonly name = 'MemberListError';
  readonly code = 'MEMBER_LIST_INVALID';

  constructor(problem: string) {
    super(`invalid member list: ${problem}`);
  }
}

/** Returns why `address` cannot be stored in a member list, or undefined if it can. */
export function addressFault(address: string): string | undefined {
  if (/\p{Cs}/u.test(address)) return 'an address is not well-formed Unicode';
  const isTooLong = new TextEncoder().encode(address).byteLength > ADDRESS_BYTES_MAX;
  return isTooLong ? `an address is longer than ${ADDRESS_BYTES_MAX} bytes` : undefined;
}

/** @throws MemberListError if the list is malformed, so that nothing unreadable is ever stored. */
export function encodeMemberList(list: MemberList): Uint8Array {
  check(memberListFault(list));
  const uint16 = (value: number): number[] => [value & 0xff, value >>> 8];
  const bytes = [...uint16(list.highestId), list.voters.length];
  for (const set of list.voters) bytes.push(set.length, ...set.flatMap(uint16));
  bytes.push(list.members.length);
  for (const { id, address, wantsVote, incarnation } of list.members) {
    check(addressFault(address));
    const text = new TextEncoder().encode(address);
    const flags = (wantsVote ? FLAG_WANTS_VOTE : 0) | (list.removed.includes(id) ? FLAG_REMOVED : 0);
    bytes.push(...uint16(id), flags | (incarnation ? FLAG_INCARNATION : 0), ...uint16(text.byteLength), ...text);
    for (const digits of incarnation?.match(/../g) ?? []) bytes.push(parseInt(digits, 16));
  }
  return Uint8Array.from(bytes);
}

/**
 * Decodes a member list. The result shares no memory with `bytes`.
 *
 * @throws MemberListError unless `bytes` is exactly one well-formed list.
 */
export function decodeMemberList(bytes: Uint8Array): MemberList {
  let at = 0;
  const take = (length: number): Uint8Array => {
    if (at + length > bytes.byteLength) throw new MemberListError('it is truncated');
    at += length;
    return bytes.subarray(at - length, at);
  };
  const uint8 = (): number => take(1)[0]!;
  const uint16 = (): number => uint8() + 0x100 * uint8();
  const several = <T>(read: () => T): T[] => Array.from({ length: uint8() }, read);

  const highestId = uint16();
  const voters = several(() => several(uint16));
  const removed: number[] = [];
  const members = several(() => {
    const id = uint16();
    const flags = uint8();
    if (flags > (FLAG_WANTS_VOTE | FLAG_REMOVED | FLAG_INCARNATION))
      throw new MemberListError(`member ${id} has unknown flags`);
    if ((flags & FLAG_REMOVED) !== 0) removed.push(id);
    const member = { id, address: decodeAddress(take(uint16())), wantsVote: (flags & FLAG_WANTS_VOTE) !== 0 };
    if ((flags & FLAG_INCARNATION) === 0) return member;
    const digits = Array.from(take(INCARNATION_BYTES), (byte) => byte.toString(16).padStart(2, '0'));
    return { ...member, incarnation: digits.join('') };
  });
  if (at < bytes.byteLength) throw new MemberListError('extra bytes follow it');
  const list = { voters, members, removed, highestId };
  check(memberListFault(list));
  return list;
}

/** Like {@link encodeMemberList}, with the list's zxid in front. */
export function encodeLoggedMemberList({ zxid, list }: LoggedMemberList): Uint8Array {
  const encoded = encodeMemberList(list);
  const bytes = new Uint8Array(ZXID_BYTES + encoded.byteLength);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, zxid.epoch, true);
  view.setUint32(4, zxid.counter, true);
  bytes.set(encoded, ZXID_BYTES);
  return bytes;
}

/** @throws MemberListError unless `bytes` is exactly one zxid and one well-formed list. */
export function decodeLoggedMemberList(bytes: Uint8Array): LoggedMemberList {
  const list = decodeMemberList(bytes.subarray(ZXID_BYTES));
  const view = new DataView(bytes.buffer, bytes.byteOffset, ZXID_BYTES);
  return { zxid: { epoch: view.getUint32(0, true), counter: view.getUint32(4, true) }, list };
}

function decodeAddress(bytes: Uint8Array): string {
  let address: string;
  try {
    address = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    throw new MemberListError('an address is not valid UTF-8');
  }
  check(addressFault(address));
  return address;
}

function check(fault: string | undefined): void {
  if (fault !== undefined) throw new MemberListError(fault);
}
