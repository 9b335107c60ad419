// `put` and `createWithParents` create missing ancestors, which the request does not name and the
// state machine cannot authorize. This file confines them to the caller's grant, and makes them
// available before the cluster has the feature level of their commands.
import {
  CALLER_BYTES_MAX,
  decodeCommand,
  encodeCommand,
  isSequential,
  isValidPath,
  PARENTS_DEPTH_MAX,
  type CommandReader,
  type CreateWithParentsCommand,
  type PutCommand,
  type Result,
  type TransactionCommand,
} from '@zkl/wire';
import { rejected, type Failure } from '../../base/failure.js';

type ParentsCommand = CreateWithParentsCommand | PutCommand;

/** The size of the longest `as` prefix, which may still be added to the command. */
const PREFIX_BYTES_MAX = 2 + CALLER_BYTES_MAX;

/**
 * Returns the bytes to log for an authorized command that creates parents. `reader` must have just
 * parsed `bytes`.
 *
 * @param requiredDepth - The number of leading path components that the caller may not create.
 * @param levelFailure - Set if the feature level is too low for the command. It is then replaced by
 *   an equivalent transaction, unless that would be too large.
 */
export function admitParents(
  reader: CommandReader,
  bytes: Uint8Array,
  requiredDepth: number,
  levelFailure: Failure | undefined,
  writeBytesMax: number,
): Uint8Array | Failure {
  if (levelFailure === undefined && requiredDepth <= reader.requiredDepth) return bytes;
  const decoded = decodeCommand(bytes);
  if (decoded === undefined) return rejected('MARSHALLING_ERROR');
  const command = {
    ...(decoded.command as ParentsCommand),
    requiredDepth: Math.max(requiredDepth, reader.requiredDepth),
  };
  if (levelFailure === undefined) return encodeCommand(command, decoded);
  const transaction = asTransaction(command);
  const encoded = transaction && encodeCommand(transaction, decoded);
  return encoded === undefined || encoded.length + PREFIX_BYTES_MAX > writeBytesMax ? levelFailure : encoded;
}

/**
 * The transaction depends on no state, so it keeps its place among pipelined writes and cannot
 * conflict with another client. It is only a fallback, because it has the data of a put twice.
 */
function asTransaction(command: ParentsCommand): TransactionCommand | undefined {
  const { path, data, requiredDepth = 0 } = command;
  // Without parents, an invalid path gets the same error as at a higher level.
  const isValid = isValidPath(path, command.kind !== 'put' && isSequential(command.mode));
  const ends = isValid ? Array.from(path.matchAll(/\//g), ({ index }) => index) : [];
  if (ends.length > PARENTS_DEPTH_MAX) return undefined;
  // The last create of a put has `ifAbsent` only so that it does not count towards the data limit
  // when the znode exists.
  const create = { kind: 'create', data: null, mode: 'persistent', ifAbsent: true } as const;
  const creates = ends.slice(requiredDepth + 1).map((end) => ({ ...create, path: path.slice(0, end) }));
  if (command.kind === 'createWithParents')
    return { kind: 'transaction', compares: [], then: [...creates, { ...command, kind: 'create' }], else: [] };
  return {
    kind: 'transaction',
    compares: [{ path, target: 'exists', operator: '=', operand: true }],
    then: [{ kind: 'set', path, data, expectedVersion: -1 }],
    else: [...creates, { ...create, path, data }],
  };
}

/**
 * Converts the result of the fallback transaction to that of the command. It must be applied at
 * every feature level: a retry gets the stored result of an attempt that preceded the raise.
 *
 * @param request - The command as the client sent it.
 */
export function resultOfParents(request: Uint8Array, result: Result): Result {
  if (result.kind !== 'transaction') return result;
  const step = result.results.find(({ kind }) => kind === 'error') ?? result.results.at(-1);
  if (step?.kind === 'set' && result.results.length === 1) return step;
  const command = decodeCommand(request)?.command as ParentsCommand | undefined;
  if (command === undefined) return result;
  if (step?.kind === 'error') return { ...step, path: step.path && command.path };
  // Any other result belongs to another transaction, whose write id the client has reused.
  return step?.kind === 'created' && step.path.startsWith(command.path) ? step : result;
}
