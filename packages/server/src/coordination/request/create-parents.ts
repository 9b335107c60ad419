// `put` and `createWithParents` create missing ancestors, which the request does not name and the
// state machine cannot authorize. This file confines them to the caller's grant, and makes them
// available before the cluster has the feature level of their commands.
import {
  CALLER_BYTES_MAX,
  createsParents,
  decodeCommand,
  encodeCommand,
  isSequential,
  isValidPath,
  KIND_AS,
  KIND_MASK,
  PARENTS_DEPTH_MAX,
  tagOf,
  type CommandReader,
  type CreateWithParentsCommand,
  type PutCommand,
  type Result,
  type TransactionCommand,
} from '@zkl/wire';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import { RETRY_LATER, type NotSent } from '../../base/proposal-reply.ts';
import type { LevelGate } from '../../replica/feature-levels/level-gate.ts';

type ParentsCommand = CreateWithParentsCommand | PutCommand;

interface ParentsRules {
  readonly levelGate: Pick<LevelGate, 'refusal' | 'isUndecided'>;
  readonly limits: { readonly writeBytesMax: number };
}

/** The size of the longest `as` prefix, which may still be added to the command. */
const PREFIX_BYTES_MAX = 2 + CALLER_BYTES_MAX;

/**
 * Returns the bytes to log for an authorized command that creates parents. `reader` must have just
 * parsed `bytes`.
 *
 * @param requiredDepth - The number of leading path components that the caller may not create.
 */
export function admitParents(
  { levelGate, limits }: ParentsRules,
  reader: CommandReader,
  bytes: Uint8Array,
  requiredDepth: number,
): Uint8Array | Failure {
  const confined = requiredDepth <= reader.requiredDepth ? bytes : withRequiredDepth(bytes, requiredDepth);
  if (confined === undefined) return rejected('MARSHALLING_ERROR');
  const levelFailure = levelGate.refusal(reader.kind);
  if (levelFailure === undefined || levelGate.isUndecided(reader.kind)) return confined;
  return fallbackOf(confined, limits.writeBytesMax) ?? levelFailure;
}

/**
 * Returns the bytes to send to the leader for an admitted write, or why it cannot be sent.
 *
 * A server admits writes while it replays its log or has no leader, and its feature level may then
 * be outdated. `admitParents` leaves such a write as it is, and its level is checked here.
 */
export function parentsToSend({ levelGate, limits }: ParentsRules, operation: Uint8Array): Uint8Array | NotSent {
  const tag = tagOf(operation);
  if (!createsParents(tag & KIND_MASK) || levelGate.refusal(tag) === undefined) return operation;
  if (levelGate.isUndecided(tag)) return RETRY_LATER;
  const prefixBytes = operation[0] === KIND_AS ? 2 + operation[1]! : 0;
  const fallback = fallbackOf(operation.subarray(prefixBytes), limits.writeBytesMax);
  if (fallback === undefined) return { kind: 'refused', reason: 'levelTooLow' };
  return Buffer.concat([operation.subarray(0, prefixBytes), fallback]);
}

function withRequiredDepth(bytes: Uint8Array, requiredDepth: number): Uint8Array | undefined {
  const decoded = decodeCommand(bytes);
  return decoded && encodeCommand({ ...(decoded.command as ParentsCommand), requiredDepth }, decoded);
}

/** The write that replaces a command below its feature level, if there is one that fits. */
function fallbackOf(bytes: Uint8Array, writeBytesMax: number): Uint8Array | undefined {
  const decoded = decodeCommand(bytes);
  // The transaction would create persistent parents. So the client gets NO_NODE, and creates the
  // containers itself.
  if (decoded?.command.kind === 'createWithParents' && decoded.command.containers)
    return encodeCommand({ ...decoded.command, kind: 'create' }, decoded);
  const transaction = decoded && asTransaction(decoded.command as ParentsCommand);
  const encoded = transaction && encodeCommand(transaction, decoded);
  return encoded === undefined || encoded.length + PREFIX_BYTES_MAX > writeBytesMax ? undefined : encoded;
}

/**
 * The transaction depends on no state, so it keeps its place among pipelined writes and cannot
 * conflict with another client. It is only a fallback, because it has the data of a put twice.
 */
function asTransaction(command: ParentsCommand): TransactionCommand | undefined {
  // No transaction can compare a TTL.
  if (command.kind === 'put' && command.ttlMs !== undefined) return undefined;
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
