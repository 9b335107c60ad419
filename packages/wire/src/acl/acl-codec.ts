/**
 * The layout of ACLs and auth IDs in commands and snapshots. Equal ACLs have equal bytes.
 *
 * ```
 * acl       varint count, then for each entry: int32 permissions, auth ID
 * auth IDs  varint count, then each auth ID
 * auth ID   scheme, id: each a varint length and UTF-8
 * ```
 */

import type { Acl, AuthId } from './acl.ts';
import { ByteWriter } from '../encoding/byte-writer.ts';
import { Cursor } from '../encoding/cursor.ts';
import { ACL_BYTES_MAX, ACL_ENTRIES_MAX, AUTH_IDS_MAX } from '../limits.ts';
import { countCodePoints, readUtf8 } from '../encoding/utf8.ts';

/** The bytes of OPEN_ACL, one per character. */
const ENCODED_OPEN_ACL = '\x01\x3e\x05world\x06anyone';

/** Whether this range is the encoding of OPEN_ACL. */
export function isEncodedOpenAcl(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start !== ENCODED_OPEN_ACL.length) return false;
  for (let at = start; at < end; at++) if (bytes[at] !== ENCODED_OPEN_ACL.charCodeAt(at - start)) return false;
  return true;
}

/** Encodes an ACL, without checking it against the limits. */
export function encodeAcl(acl: Acl): Uint8Array {
  const writer = new ByteWriter();
  writeEntries(acl, writer);
  return writer.content();
}

/** @throws RangeError if the ACL is empty or exceeds a limit. */
export function writeAcl(acl: Acl, writer: ByteWriter): void {
  const start = writer.length;
  writeEntries(acl, writer);
  if (acl.length < 1 || acl.length > ACL_ENTRIES_MAX || writer.length - start > ACL_BYTES_MAX)
    throw new RangeError(`an ACL must have 1 to ${ACL_ENTRIES_MAX} entries and at most ${ACL_BYTES_MAX} bytes`);
}

function writeEntries(acl: Acl, writer: ByteWriter): void {
  writer.varint(acl.length);
  for (const entry of acl) {
    writer.int32(entry.permissions | 0);
    writeAuthId(entry, writer);
  }
}

/** @throws RangeError if there are more than AUTH_IDS_MAX. */
export function writeAuthIds(authIds: readonly AuthId[], writer: ByteWriter): void {
  if (authIds.length > AUTH_IDS_MAX) throw new RangeError(`a write may have at most ${AUTH_IDS_MAX} auth IDs`);
  writer.varint(authIds.length);
  for (const authId of authIds) writeAuthId(authId, writer);
}

function writeAuthId({ scheme, id }: AuthId, writer: ByteWriter): void {
  writer.text(scheme);
  writer.text(id);
}

/** Validates the ACL at the cursor and moves past it, without allocating. */
export function skipAcl(cursor: Cursor): void {
  const start = cursor.at;
  const count = cursor.varint();
  if (count < 1 || count > ACL_ENTRIES_MAX) cursor.fail();
  for (let i = 0; i < count && !cursor.failed; i++) {
    cursor.int32();
    skipText(cursor);
    skipText(cursor);
  }
  if (cursor.at - start > ACL_BYTES_MAX) cursor.fail();
}

/** Validates the auth IDs at the cursor and moves past them, without allocating. */
export function skipAuthIds(cursor: Cursor): void {
  const count = cursor.varint();
  if (count > AUTH_IDS_MAX) cursor.fail();
  for (let i = 0; i < 2 * count && !cursor.failed; i++) skipText(cursor);
}

/** Validates a length-prefixed UTF-8 string and moves past it. */
export function skipText(cursor: Cursor): void {
  const start = cursor.skip(cursor.varint());
  if (!cursor.failed && countCodePoints(cursor.bytes, start, cursor.at) < 0) cursor.fail();
}

/** Decodes the ACL that fills this range, or returns undefined if it is malformed. */
export function decodeAcl(bytes: Uint8Array, start = 0, end = bytes.length): Acl | undefined {
  const cursor = new Cursor();
  cursor.reset(bytes, start, end);
  skipAcl(cursor);
  if (!cursor.done) return undefined;
  cursor.at = start;
  return readList(cursor, () => ({ permissions: cursor.int32(), scheme: readText(cursor), id: readText(cursor) }));
}

/** Decodes auth IDs that `skipAuthIds` has validated. */
export function readAuthIds(bytes: Uint8Array, start: number): AuthId[] {
  const cursor = new Cursor();
  cursor.reset(bytes, start, bytes.length);
  return readList(cursor, () => ({ scheme: readText(cursor), id: readText(cursor) }));
}

function readList<T>(cursor: Cursor, readItem: () => T): T[] {
  const items: T[] = [];
  for (let left = cursor.varint(); left > 0; left--) items.push(readItem());
  return items;
}

function readText(cursor: Cursor): string {
  const start = cursor.skip(cursor.varint());
  return readUtf8(cursor.bytes, start, cursor.at);
}
