import { ByteReader, ByteWriter } from '../encoding/byte-writer.ts';
import { ERROR_CODES, type ErrorCode } from '../error-codes.ts';
import type { ErrorResult, OperationResult, Result, TransactionResult } from './results.ts';
import {
  readCount,
  readData,
  readFlag,
  readStat,
  readText,
  readZxid,
  writeData,
  writeStat,
  writeText,
  writeZxid,
} from '../encoding/stat-codec.ts';
import type { Zxid } from '../stat.ts';
import * as k from './reply-layout.ts';

const KINDS: Readonly<Record<Result['kind'] | OperationResult['kind'], number>> = {
  created: k.KIND_CREATED,
  set: k.KIND_SET,
  deleted: k.KIND_DELETED,
  deletedRecursive: k.KIND_DELETED_RECURSIVE,
  transaction: k.KIND_TRANSACTION,
  quotaSet: k.KIND_QUOTA_SET,
  reaped: k.KIND_REAPED,
  registerWritten: k.KIND_REGISTER_WRITTEN,
  guessed: k.KIND_GUESSED,
  sessionOpened: k.KIND_SESSION_OPENED,
  sessionClosed: k.KIND_SESSION_CLOSED,
  sessionsExpired: k.KIND_SESSIONS_EXPIRED,
  error: k.KIND_ERROR,
  got: k.KIND_GOT,
  existed: k.KIND_EXISTED,
  ok: k.KIND_OK,
  rulesSet: k.KIND_RULES_SET,
  sessionAttached: k.KIND_SESSION_ATTACHED,
};

/** Encodes the result of one write. */
export function encodeResult(result: Result): Uint8Array {
  const writer = new ByteWriter();
  writeResult(result, writer);
  return writer.content();
}

/** Appends one result to a writer. */
export function writeResult(result: Result, writer: ByteWriter): void {
  writer.u8(KINDS[result.kind]);
  writeZxid(writer, result.zxid);
  writeFields(result, writer);
}

function writeFields(result: Result | OperationResult, writer: ByteWriter): void {
  switch (result.kind) {
    case 'created':
      writeText(writer, result.path);
      writeStat(writer, result.stat);
      return writer.u8(result.created ? 1 : 0);
    case 'set':
      return writeStat(writer, result.stat);
    case 'deletedRecursive':
    case 'reaped':
    case 'sessionsExpired':
      return writer.u32(result.count);
    case 'got':
      writeStat(writer, result.stat);
      return writeData(writer, result.data);
    case 'existed':
      writer.u8(result.stat === undefined ? 0 : 1);
      if (result.stat !== undefined) writeStat(writer, result.stat);
      return;
    case 'transaction':
      return writeTransaction(result, writer);
    case 'registerWritten':
      return writer.u32(result.version);
    case 'guessed':
      writer.u8(result.matched ? 1 : 0);
      writer.u32(result.version);
      return writer.u32(result.leader);
    case 'sessionOpened':
      return writer.u53(result.timeoutMs);
    case 'sessionClosed':
      return writer.u32(result.deleted);
    case 'sessionAttached':
      return writer.u32(result.attachment);
    case 'error':
      writeText(writer, result.code);
      writer.u8(result.path === undefined ? 0 : 1);
      if (result.path !== undefined) writeText(writer, result.path);
      return;
    case 'deleted':
    case 'quotaSet':
    case 'ok':
    case 'rulesSet':
      return;
  }
}

function writeTransaction(result: TransactionResult, writer: ByteWriter): void {
  writer.u8(result.branch === 'then' ? 1 : 0);
  writer.u8(result.committed ? 1 : 0);
  writer.u32(result.results.length);
  for (const one of result.results) {
    writer.u8(KINDS[one.kind]);
    writeFields(one, writer);
  }
}

/**
 * Decodes one result, or returns undefined if it is malformed. Data fields are views of `bytes`.
 */
export function decodeResult(bytes: Uint8Array, offset = 0, length = bytes.length - offset): Result | undefined {
  if (offset < 0 || length < 0 || offset + length > bytes.length) return undefined;
  const reader = new ByteReader(bytes, offset, offset + length);
  const kind = reader.u8();
  const zxid = readZxid(reader);
  const result = readFields(reader, kind, zxid);
  return reader.done ? result : undefined;
}

function readFields(reader: ByteReader, kind: number, zxid: Zxid): Result | undefined {
  switch (kind) {
    case k.KIND_TRANSACTION:
      return readTransaction(reader, zxid);
    case k.KIND_QUOTA_SET:
      return { kind: 'quotaSet', zxid };
    case k.KIND_REAPED:
      return { kind: 'reaped', zxid, count: reader.u32() };
    case k.KIND_REGISTER_WRITTEN:
      return { kind: 'registerWritten', zxid, version: reader.u32() };
    case k.KIND_GUESSED:
      return { kind: 'guessed', zxid, matched: readFlag(reader), version: reader.u32(), leader: reader.u32() };
    case k.KIND_SESSION_OPENED:
      return { kind: 'sessionOpened', zxid, session: zxid, timeoutMs: reader.u53() };
    case k.KIND_SESSION_CLOSED:
      return { kind: 'sessionClosed', zxid, deleted: reader.u32() };
    case k.KIND_SESSION_ATTACHED:
      return { kind: 'sessionAttached', zxid, attachment: reader.u32() };
    case k.KIND_SESSIONS_EXPIRED:
      return { kind: 'sessionsExpired', zxid, count: reader.u32() };
    case k.KIND_RULES_SET:
      return { kind: 'rulesSet', zxid };
    default:
      return readShared(reader, kind, zxid);
  }
}

/** Results that stand alone and in a transaction. */
function readShared(reader: ByteReader, kind: number, zxid: Zxid): Extract<OperationResult, Result> | undefined {
  switch (kind) {
    case k.KIND_CREATED:
      return { kind: 'created', zxid, path: readText(reader), stat: readStat(reader), created: readFlag(reader) };
    case k.KIND_SET:
      return { kind: 'set', zxid, stat: readStat(reader) };
    case k.KIND_DELETED:
      return { kind: 'deleted', zxid };
    case k.KIND_DELETED_RECURSIVE:
      return { kind: 'deletedRecursive', zxid, count: reader.u32() };
    case k.KIND_ERROR:
      return readError(reader, zxid);
    default:
      return undefined;
  }
}

function readTransaction(reader: ByteReader, zxid: Zxid): TransactionResult | undefined {
  const branch = readFlag(reader) ? 'then' : 'else';
  const committed = readFlag(reader);
  const count = readCount(reader, 1);
  const results: OperationResult[] = [];
  for (let i = 0; i < count && !reader.failed; i++) {
    const result = readOperationResult(reader, zxid);
    if (result === undefined) return undefined;
    results.push(result);
  }
  return { kind: 'transaction', zxid, branch, committed, results };
}

function readOperationResult(reader: ByteReader, zxid: Zxid): OperationResult | undefined {
  const kind = reader.u8();
  switch (kind) {
    case k.KIND_GOT: {
      const stat = readStat(reader);
      return { kind: 'got', zxid, data: readData(reader), stat };
    }
    case k.KIND_EXISTED:
      return { kind: 'existed', zxid, stat: readFlag(reader) ? readStat(reader) : undefined };
    case k.KIND_OK:
      return { kind: 'ok', zxid };
    default:
      return readShared(reader, kind, zxid);
  }
}

function readError(reader: ByteReader, zxid: Zxid): ErrorResult | undefined {
  const code = readText(reader);
  const path = readFlag(reader) ? readText(reader) : undefined;
  return isErrorCode(code) ? { kind: 'error', zxid, code, path } : undefined;
}

/** Whether a text is the name of an error code. */
export function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(ERROR_CODES, text);
}
