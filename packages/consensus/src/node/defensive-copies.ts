/** The copies by which a node shares no memory with its application: see `reuseBuffers`. */
import type { Block } from '../core/block.ts';
import type { Message } from '../core/messages.ts';
import type { CopySource } from './snapshot/backup-source.ts';
import type { PeerTransport, SnapshotReader } from './ports.ts';
import { checkBytes } from './argument-checks.ts';

/** The copy of a Buffer is a Buffer. Its own `slice` would return a view. */
export function copyBytes(bytes: Uint8Array, subject: string): Uint8Array {
  checkBytes(bytes, subject);
  return Uint8Array.prototype.slice.call(bytes);
}

/** Leaves out the cached record, which shares the payload's memory. */
export function copyBlock(block: Block): Block {
  const copy = { ...block, payload: copyBytes(block.payload, "A block's payload"), record: undefined };
  return block.members === undefined ? copy : { ...copy, members: structuredClone(block.members) };
}

export async function* copyChunks(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for await (const chunk of chunks) yield copyBytes(chunk, 'Each chunk of a snapshot');
}

function copyReader<T extends SnapshotReader>(reader: T): T {
  return { ...reader, chunks: copyChunks(reader.chunks) };
}

function copyMessage(message: Message): Message {
  return message.kind === 'append' ? { ...message, blocks: message.blocks.map(copyBlock) } : message;
}

export function copyingTransport(transport: PeerTransport): PeerTransport {
  return {
    start: (events) =>
      transport.start({
        ...events,
        onMessage: (from, message) => events.onMessage(from, copyMessage(message)),
        onSnapshot: (from, attempt, zxid, chunks) => events.onSnapshot(from, attempt, zxid, copyChunks(chunks)),
      }),
    send: (to, message) => transport.send(to, copyMessage(message)),
    sendSnapshot: (to, attempt, reader, signal) => transport.sendSnapshot(to, attempt, copyReader(reader), signal),
    stop: () => transport.stop(),
  };
}

export function copyingSource(source: CopySource): CopySource {
  return {
    ...source,
    openSnapshot: async () => {
      const reader = await source.openSnapshot();
      return reader && copyReader(reader);
    },
    read: async (after, applied, maxBytes) => (await source.read(after, applied, maxBytes))?.map(copyBlock),
  };
}
