import { chainFault, endOf, formatZxid, type Block, type Zxid } from '@zkl/consensus';
import { decodeRecord, recordOf } from '@zkl/log-store';

/** The records of blocks, one after the other. */
export function joinRecords(blocks: readonly Block[]): Uint8Array {
  return Buffer.concat(blocks.map(recordOf));
}

/** The blocks in such bytes. Throws unless all are whole, and go on from `after` without a gap. */
export function splitRecords(bytes: Uint8Array, after: Zxid): Block[] {
  const blocks: Block[] = [];
  // The state machine relies on `slice` to copy, which that of a Buffer does not.
  const plain = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = 0, last = after; at < plain.byteLength;) {
    const { block, end } = decodeRecord(plain, at);
    const fault = chainFault(block, last);
    if (fault !== undefined) throw new Error(`the block after ${formatZxid(last)} does not fit: ${fault}`);
    blocks.push(block);
    last = endOf(block);
    at = end;
  }
  return blocks;
}
