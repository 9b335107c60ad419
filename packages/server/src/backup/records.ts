import { chainFault, endOf, formatZxid, type Block, type Zxid } from '@zkl/consensus';
import { decodeRecord, recordOf } from '@zkl/log-store';
import { needsUpgrade } from './backup-error.ts';

/** Encodes blocks as concatenated log records. */
export function joinRecords(blocks: readonly Block[]): Uint8Array {
  return Buffer.concat(blocks.map(recordOf));
}

/**
 * Decodes concatenated log records. Throws unless all are intact and follow `after` without a gap.
 */
export function splitRecords(bytes: Uint8Array, after: Zxid): Block[] {
  const blocks: Block[] = [];
  // Use a plain Uint8Array: the state machine relies on `slice` making a copy, and `Buffer.slice`
  // does not.
  const plain = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = 0, last = after; at < plain.byteLength;) {
    const { block, end } = decodeKnownRecord(plain, at);
    const fault = chainFault(block, last);
    if (fault !== undefined) throw new Error(`the block after ${formatZxid(last)} does not continue the log: ${fault}`);
    blocks.push(block);
    last = endOf(block);
    at = end;
  }
  return blocks;
}

function decodeKnownRecord(bytes: Uint8Array, offset: number): ReturnType<typeof decodeRecord> {
  try {
    return decodeRecord(bytes, offset);
  } catch (error) {
    const { unknownKind } = error as { readonly unknownKind?: number };
    throw unknownKind === undefined ? error : needsUpgrade(`the log has a record of the newer kind ${unknownKind}`);
  }
}
