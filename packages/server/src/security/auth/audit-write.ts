import { formatZxid } from '@zkl/consensus';
import { DEFAULT_LIMITS } from '@zkl/state-machine';
import {
  CommandReader,
  decodeCommand,
  GUARDED_OPERATIONS_MAX,
  KIND_TRANSACTION,
  type Command,
  type ErrorCode,
  type Result,
} from '@zkl/wire';
import type { AuditEntry } from '../audit-log.ts';
import { KIND_NEEDS, UNKNOWN } from './required-rights.ts';

const CHANGING: ReadonlySet<string> = new Set(['create', 'set', 'delete', 'deleteRecursive']);
const reader = new CommandReader();

/**
 * Builds the audit entries of a write. A transaction gets one entry for each path that it changes.
 */
export function auditEntriesOf(operation: Uint8Array, outcome: Result | ErrorCode): Omit<AuditEntry, 'caller'>[] {
  reader.read(operation, 0, operation.length);
  // The state machine rejects a transaction with too many steps, and decoding millions is costly.
  const steps = reader.kind === KIND_TRANSACTION ? Math.max(reader.listCount, reader.thenCount, reader.elseCount) : 0;
  const stepsMax = reader.isGuarded ? GUARDED_OPERATIONS_MAX : DEFAULT_LIMITS.transactionOperationsMax;
  const decoded = steps > stepsMax ? undefined : decodeCommand(operation);
  const { method, path } = KIND_NEEDS.get(reader.kind) ?? UNKNOWN;
  const result = typeof outcome === 'string' ? undefined : outcome;
  const code = typeof outcome === 'string' ? outcome : codeOf(outcome);
  const session = result?.kind === 'sessionOpened' ? result.session : decoded?.session;
  const line = { method, code, zxid: result && formatZxid(result.zxid), session: session && formatZxid(session) };
  const paths = decoded === undefined ? [] : pathsOf(decoded.command, result).slice(0, stepsMax);
  return paths.length === 0 ? [{ ...line, path }] : paths.map((one) => ({ ...line, path: one }));
}

function codeOf(result: Result): string {
  if (result.kind === 'error') return result.code;
  if (result.kind !== 'transaction') return 'OK';
  return result.results.find((step) => step.kind === 'error')?.code ?? 'OK';
}

function pathsOf(command: Command, result: Result | undefined): string[] {
  if (result?.kind === 'created') return [result.path];
  if (command.kind !== 'transaction') return 'path' in command ? [command.path] : [];
  // The transaction was rejected as a whole, so do not list the paths of its steps.
  if (result?.kind === 'error') return [];
  const steps = result?.kind === 'transaction' ? command[result.branch] : [...command.then, ...command.else];
  const paths = new Set(steps.filter(({ kind }) => CHANGING.has(kind)).map(({ path }) => path));
  return [...paths];
}
