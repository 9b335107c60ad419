import { crc32 } from 'node:zlib';
import { ZXID_ZERO, type Zxid } from '@zkl/wire';
import { JuteWriter } from '../jute.ts';
import type { DataTree } from './data-tree.ts';

const TWO_TO_32 = 2 ** 32;
const SYSTEM_PREFIX = Buffer.from('/zookeeper/');

/** Whether the path, which is the first `length` bytes of `path`, is below `/zookeeper`. */
export function isBelowSystemZnode(path: Uint8Array, length: number): boolean {
  let at = 0;
  while (at < SYSTEM_PREFIX.length && path[at] === SYSTEM_PREFIX[at]) at++;
  return at === SYSTEM_PREFIX.length && length > at;
}

/**
 * Computes the digest of ZooKeeper's `DigestCalculator`: the sum of a CRC-32 for each znode,
 * as two halves. Returns undefined if a path is not ASCII, because ZooKeeper hashes paths in the
 * default charset of its JVM.
 */
export function treeDigest({ builder, owners }: DataTree): Zxid | undefined {
  const record = new JuteWriter();
  let [high, low, allBits] = [0, 0, 0];
  builder.forEach((node, path, length) => {
    if (isBelowSystemZnode(path, length)) return;
    for (let at = 0; at < length; at++) allBits |= path[at]!;
    const stat = builder.stat(node);
    record.length = 0;
    record.raw(path, 0, length).raw(builder.data(node));
    record.zxid(stat.czxid).zxid(stat.mzxid).zxid(stat.pzxid).long(stat.ctimeMs).long(stat.mtimeMs);
    record.int(stat.version).int(stat.creates).int(stat.aversion);
    record.zxid(owners.get(node) ?? ZXID_ZERO);
    low += crc32(record.bytes.subarray(0, record.length));
    if (low < TWO_TO_32) return;
    low -= TWO_TO_32;
    high++;
  });
  return allBits < 0x80 ? { epoch: high, counter: low } : undefined;
}
