import { joinOperations, splitOperations, type Block } from '@zkl/consensus';
import { decodeCommand, encodeCommand, type Command } from '@zkl/state-machine';

const SWITCHES = ['reply-cache-lost', 'expiry-lost', 'transaction-in-part', 'ttl-cut-short'];

/**
 * Plants bugs in the state machine by changing a block before it is applied. The committed log and
 * all servers get the same change, so the replicas stay equal and only clients can notice.
 */
export function plantInBlock(bugs: ReadonlySet<string>, block: Block): Block {
  if (!SWITCHES.some((name) => bugs.has(name))) return block;
  const operations = splitOperations(block.payload).map((operation) => {
    const decoded = decodeCommand(operation);
    if (decoded === undefined) return operation;
    const { writeId } = decoded;
    if (writeId === undefined) return encodeCommand(corrupt(bugs, decoded.command));
    // Planted bug: the exactly-once table is cleared at every leader change.
    const clientId = bugs.has('reply-cache-lost') ? `${writeId.clientId}~${block.epoch}` : writeId.clientId;
    const answeredThrough = bugs.has('reply-cache-lost') ? 0 : writeId.answeredThrough;
    return encodeCommand(corrupt(bugs, decoded.command), {
      ...decoded,
      writeId: { ...writeId, clientId, answeredThrough },
    });
  });
  const bytes = operations.reduce((sum, operation) => sum + operation.byteLength, 0);
  return { ...block, payload: joinOperations(operations, bytes) };
}

function corrupt(bugs: ReadonlySet<string>, command: Command): Command {
  if (command.kind === 'sessionsExpire' && bugs.has('expiry-lost')) return { ...command, sessions: [] };
  if (command.kind === 'create' && command.ttlMs !== undefined && bugs.has('ttl-cut-short')) {
    return { ...command, ttlMs: Math.ceil(command.ttlMs / 1_000) };
  }
  if (command.kind !== 'transaction' || !bugs.has('transaction-in-part')) return command;
  // Planted bug: the first operation of a transaction loses its value, but reports success.
  const [first, ...others] = command.then;
  if (first?.kind !== 'set' || others.length === 0) return command;
  return { ...command, then: [{ ...first, data: Buffer.from('lost') }, ...others] };
}
