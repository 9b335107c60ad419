// Converts write requests to commands of the state machine, and their results to responses.
import {
  CREATE_MODES,
  GUARDED_OPERATIONS_MAX,
  isOpenAcl,
  isSequential,
  OPEN_ACL,
  PERMISSION_ALL,
  TTL_MS_MAX,
  type Acl,
  type CheckOperation,
  type Command,
  type CreateCommand,
  type DeleteCommand,
  type OperationResult,
  type Reply,
  type SetCommand,
} from '@zkl/wire';
import { JuteError, type JuteReader, type JuteWriter } from '../jute.ts';
import { ERROR, OP } from '../protocol.ts';
import type { ClientContext, Response } from './client-context.ts';
import { errorNumber } from './error-numbers.ts';
import { readMultiHeader, writeMultiEnd, writeMultiError, writeMultiHeader } from './multi-frames.ts';
import { isSystemPath, systemZnode, visibleStat } from '../system-znodes.ts';

type Step = CreateCommand | SetCommand | DeleteCommand | CheckOperation;

/** A write that is ready for the state machine. */
export interface Write {
  readonly command: Command;
  /** The size of its ACLs, which can exceed that of the request because `auth` is expanded. */
  readonly aclBytes: number;
  readonly multi: Multi | undefined;
}

interface Multi {
  readonly ops: readonly number[];
  readonly steps: readonly Step[];
  /** The error of the operation after `steps`, if the front end found that one invalid. */
  readonly error: number | undefined;
}

/**
 * Decodes a write. Returns its response instead if the state machine is not needed for that, and
 * undefined if `op` is not a write. Throws `JuteError`.
 */
export function decodeWrite(op: number, body: JuteReader, client: ClientContext): Write | Response | undefined {
  if (op === OP.closeSession) return { command: { kind: 'sessionClose' }, aclBytes: 0, multi: undefined };
  if (op === OP.multi) return decodeMulti(body, client);
  if (op === OP.setAcl) {
    const path = body.text();
    const entries = readAcl(body);
    const expectedVersion = body.int();
    const acl = checkAcl(entries, path, client);
    if (acl === undefined) return ERROR.invalidAcl;
    if (isSystemPath(path)) return ERROR.noAuth;
    return { command: { kind: 'setAcl', path, acl, expectedVersion }, aclBytes: sizeOf(acl), multi: undefined };
  }
  const step = op === OP.check ? undefined : decodeStep(op, body, client);
  if (typeof step !== 'object') return step;
  return { command: step as Command, aclBytes: step.kind === 'create' ? sizeOf(step.acl) : 0, multi: undefined };
}

/** Decodes an operation that may be part of a multi. Returns an error number if it is invalid. */
function decodeStep(op: number, body: JuteReader, client: ClientContext): Step | number | undefined {
  switch (op) {
    case OP.setData: {
      const step = { kind: 'set', path: body.text(), data: body.buffer(), expectedVersion: body.int() } as const;
      return isSystemPath(step.path) ? ERROR.noAuth : step;
    }
    case OP.delete:
    case OP.check: {
      const path = body.text();
      const expectedVersion = body.int();
      if (isSystemPath(path)) return ERROR.badArguments;
      return { kind: op === OP.check ? 'check' : 'delete', path, expectedVersion };
    }
    case OP.create:
    case OP.create2:
    case OP.createContainer:
    case OP.createTtl:
      return decodeCreate(op, body, client);
    default:
      return undefined;
  }
}

function decodeCreate(op: number, body: JuteReader, client: ClientContext): Step | number {
  const path = body.text();
  const data = body.buffer();
  const entries = readAcl(body);
  const mode = modeOf(op, body.int());
  const ttlMs = op === OP.createTtl ? body.long() : -1;
  if (mode === undefined) return ERROR.badArguments;
  const hasTtl = mode === 'ttl' || mode === 'ttlSequential';
  if (hasTtl ? ttlMs < 1 || ttlMs > TTL_MS_MAX : ttlMs >= 0) return ERROR.badArguments;
  const acl = checkAcl(entries, path, client);
  if (acl === undefined) return ERROR.invalidAcl;
  const fullPath = isSequential(mode) ? `${path}0` : path;
  if (isSystemPath(fullPath)) return systemZnode(fullPath) === undefined ? ERROR.noAuth : ERROR.nodeExists;
  return { kind: 'create', path, data, mode, ttlMs: hasTtl ? ttlMs : undefined, acl };
}

/** As in ZooKeeper, the operation code decides whether a znode is a container, not the flags. */
function modeOf(op: number, flags: number): CreateCommand['mode'] | undefined {
  const mode = CREATE_MODES[flags];
  if (op !== OP.createContainer) return mode === 'container' ? 'persistent' : mode;
  return mode === undefined || mode === 'ttl' || isSequential(mode) ? undefined : 'container';
}

function readAcl(body: JuteReader): Acl {
  return body.vector(() => ({ permissions: body.int() & PERMISSION_ALL, scheme: body.text(), id: body.text() }));
}

/** Returns the ACL to store. Undefined if it is invalid, or could be bypassed at this path. */
function checkAcl(entries: Acl, path: string, { auth, link }: ClientContext): Acl | undefined {
  const acl = isOpenAcl(entries) ? entries : auth.resolveAcl(entries);
  if (acl !== undefined && isOpenAcl(acl)) return OPEN_ACL;
  return acl !== undefined && link.protects(path) ? acl : undefined;
}

function sizeOf(acl: Acl | undefined): number {
  if (acl === undefined || acl === OPEN_ACL) return 0;
  return acl.reduce((sum, { scheme, id }) => sum + scheme.length + id.length + 3, 0);
}

function decodeMulti(body: JuteReader, client: ClientContext): Write | Response {
  const ops: number[] = [];
  const steps: Step[] = [];
  let error: number | undefined;
  let aclBytes = 0;
  for (let op = readMultiHeader(body); op !== undefined; op = readMultiHeader(body)) {
    const step = decodeStep(op, body, client);
    if (step === undefined) throw new JuteError(`a multi has the operation ${op}`);
    ops.push(op);
    if (typeof step === 'number') error ??= step;
    else if (error === undefined) steps.push(step);
    if (typeof step === 'object' && step.kind === 'create') aclBytes += sizeOf(step.acl);
    if (aclBytes > client.frameBytesMax || ops.length > GUARDED_OPERATIONS_MAX) return ERROR.badArguments;
  }
  const last = steps.at(-1);
  if (last === undefined) return (out) => writeFailedMulti(ops.length, 0, error ?? ERROR.ok, out);
  // The response names the first operation that fails, which may be one before the invalid one. So
  // those are tried, and then rolled back by two checks that cannot both succeed.
  const rollback = error === undefined ? [] : [0, 1];
  const checks = rollback.map((expectedVersion): Step => ({ kind: 'check', path: last.path, expectedVersion }));
  const command: Command = { kind: 'transaction', compares: [], then: [...steps, ...checks], else: [] };
  return { command, aclBytes, multi: { ops, steps, error } };
}

/** Writes the response body of a write whose header reports no error. */
export function writeResult(op: number, write: Write, reply: Reply, client: ClientContext, out: JuteWriter): void {
  const { command, multi } = write;
  if (reply.kind !== 'transaction' || multi === undefined) {
    return writeStepResult(op, 'path' in command ? command.path : '', reply, client, out);
  }
  const { ops, steps } = multi;
  for (const [index, result] of reply.results.entries()) {
    if (result.kind !== 'error') continue;
    if (index >= steps.length) return writeFailedMulti(ops.length, steps.length, multi.error!, out);
    return writeFailedMulti(ops.length, index, errorNumber(result.code) ?? ERROR.systemError, out);
  }
  for (const [index, result] of reply.results.entries()) {
    // Clients know two kinds of results of a create: with a stat and without.
    const resultOp = result.kind === 'created' && ops[index] !== OP.create ? OP.create2 : ops[index]!;
    writeStepResult(resultOp, steps[index]!.path, result, client, writeMultiHeader(resultOp, out));
  }
  return writeMultiEnd(out);
}

function writeStepResult(
  op: number,
  path: string,
  result: Reply | OperationResult,
  { link }: ClientContext,
  out: JuteWriter,
): void {
  if (result.kind === 'set') out.stat(visibleStat(path, result.stat, link));
  else if (result.kind === 'created' && op === OP.create) out.text(result.path);
  else if (result.kind === 'created') out.text(result.path).stat(result.stat);
}

function writeFailedMulti(count: number, failed: number, error: number, out: JuteWriter): void {
  for (let index = 0; index < count; index++) {
    writeMultiError(index < failed ? ERROR.ok : index === failed ? error : ERROR.runtimeInconsistency, out);
  }
  writeMultiEnd(out);
}
