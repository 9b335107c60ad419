import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { GetResponse, ResponseHeader, Stat } from '@zkl/protocol';
import { FRAME_HEAD_BYTES, FRAME_MESSAGE, writeFrameHead } from '@zkl/wire';

/** The writer keeps its largest buffer. */
const DATA_BYTES_MAX = 16 * 1024;
const HEAD = new Uint8Array(FRAME_HEAD_BYTES);
const writer = new BinaryWriter();

/**
 * Encodes the most frequent response as a gRPC frame, byte for byte as `toBinary` would, with one
 * allocation instead of four. Returns undefined for a large value.
 */
export function getResponseFrame({ header, data, stat }: GetResponse): Uint8Array | undefined {
  if (data !== undefined && data.byteLength > DATA_BYTES_MAX) return undefined;
  let frame: Uint8Array;
  try {
    writer.raw(HEAD);
    if (header !== undefined) writeHeader(header);
    if (data !== undefined) writer.tag(2, WireType.LengthDelimited).bytes(data);
    if (stat !== undefined) writeStat(stat);
  } finally {
    // This empties the writer, so that no part of a failed response reaches the next caller.
    frame = writer.finish();
  }
  writeFrameHead(frame, FRAME_MESSAGE, frame.byteLength - FRAME_HEAD_BYTES);
  return frame;
}

function writeHeader(header: ResponseHeader): void {
  writer.tag(1, WireType.LengthDelimited).fork();
  uint64(1, header.zxid);
  uint32(2, header.serverId);
  uint32(3, header.leaderId);
  uint32(4, header.epoch);
  if (header.history.byteLength > 0) writer.tag(5, WireType.LengthDelimited).bytes(header.history);
  uint64(6, header.membersZxid);
  writer.join();
}

function writeStat(stat: Stat): void {
  writer.tag(3, WireType.LengthDelimited).fork();
  uint64(1, stat.czxid);
  uint64(2, stat.mzxid);
  uint64(3, stat.ctime);
  uint64(4, stat.mtime);
  int32(5, stat.version);
  int32(6, stat.cversion);
  int32(7, stat.aversion);
  uint64(8, stat.ephemeralOwner);
  uint32(9, stat.dataLength);
  uint32(10, stat.numChildren);
  uint64(11, stat.pzxid);
  writer.join();
}

function uint64(field: number, value: bigint): void {
  if (value !== 0n) writer.tag(field, WireType.Varint).uint64(value);
}

function uint32(field: number, value: number): void {
  if (value !== 0) writer.tag(field, WireType.Varint).uint32(value);
}

function int32(field: number, value: number): void {
  if (value !== 0) writer.tag(field, WireType.Varint).int32(value);
}
