import {
  ERROR_CODES,
  isSequential,
  SEQUENCE_MAX,
  type Compare,
  type OperationResult,
  type Reply,
  type TransactionOperation,
} from '@zkl/wire';
import { IMPLICIT_MARKER } from '@zkl/wire/internal';
import { promiseTry } from '../../base/promises/promise-try.ts';
import { isImplicitContainer } from '../../base/call-markers/implicit-container.ts';
import { checkArguments, checkCallOptions } from '../../base/options/call-arguments.ts';
import { INTERNALS, type Internals } from '../internals.ts';
import type { Caller } from '../../engine/caller.ts';
import type { DataInput } from '../../base/api/call-options.ts';
import { requireIfAbsent, requireSessionFor, requireVersion, resolveCreateMode } from './znode-arguments.ts';
import { decodeText, encodeData, ownBytes } from '../../engine/codec/znode-data.ts';
import { expectKind, toStat } from '../../engine/codec/results.ts';
import { toBigint, toZxid } from '../../base/zxid.ts';
import { refusalText } from '../../transport/errors/refusal-text.ts';
import { makeError } from '../../base/api/zkl-error.ts';
import type { CallOptions } from '../../base/api/call-options.ts';
import { requirePath } from '../../base/options/path.ts';
import { badArguments, flag, onlyKnown, describeValue, integerOption, zxid } from '../../base/options/validate.ts';
import type { Origin } from '../../engine/shared/pipeline-operation.ts';
import type {
  Condition,
  StepResult,
  Transaction,
  TransactionCreateOptions,
  TransactionResult,
} from '../../base/api/transaction.ts';

/** The maximum total number of comparisons and steps in a transaction. */
const PARTS_MAX = 1_024;
const OPERATORS = ['=', '!=', '<', '>'];

/** Implements {@link Transaction}. Each method throws immediately on an invalid argument. */
export class TransactionBuilder implements Transaction {
  /** Shows a recipe the client behind an application's wrapper. */
  readonly [INTERNALS]: Internals | undefined;
  readonly #caller: Caller;
  readonly #compares: Compare[] = [];
  readonly #then: TransactionOperation[] = [];
  readonly #else: TransactionOperation[] = [];
  #steps = this.#then;
  #bytes = 0;
  #sent = false;

  constructor(caller: Caller, internals?: Internals) {
    this[INTERNALS] = internals;
    this.#caller = caller;
  }

  when(path: string, condition: Condition, extra?: unknown): Transaction {
    checkArguments('when(path, condition)', undefined, extra);
    this.#mayGrow();
    const rooted = this.#rooted(path);
    const names = Object.keys(condition ?? {}) as (keyof Condition)[];
    if (names.length !== 1) throw badArguments('A comparison must have exactly one field', undefined, path);
    const name = names[0]!;
    const given: unknown = condition[name];
    const isRelation = Array.isArray(given) && given.length === 2 && OPERATORS.includes(given[0] as string);
    const operator = isRelation ? (given[0] as Compare['operator']) : '=';
    const operand: unknown = isRelation ? given[1] : given;
    if (operand === undefined) throw badArguments('The operand is undefined', 'Pass the value to compare with', path);
    this.#compares.push(this.#compare(rooted, operator, name, operand));
    return this;
  }

  otherwise(): Transaction {
    if (this.#steps === this.#else) throw badArguments('otherwise() was already called on this transaction');
    this.#steps = this.#else;
    return this;
  }

  create(path: string, data: DataInput = null, options: TransactionCreateOptions = {}, extra?: unknown): Transaction {
    // 0 is ZooKeeper's number for the default mode.
    checkArguments('create(path, data, options)', options || {}, extra);
    onlyKnown('create', options, ['mode', 'sequential', 'ttlMs', 'ifAbsent']);
    const { mode, ttlMs } = resolveCreateMode(options);
    requireSessionFor(this.#caller, mode, path);
    const ifAbsent = requireIfAbsent(options.ifAbsent, mode);
    const rooted = this.#rooted(path, isSequential(mode));
    const step = { kind: 'create', path: rooted, data: this.#data(data, path), mode, ttlMs, ifAbsent } as const;
    if (!isImplicitContainer(options)) return this.#add(step);
    // One marker covers consecutive creates.
    if (this.#steps.at(-1) === IMPLICIT_MARKER) this.#steps.pop();
    return this.#add(step).#add(IMPLICIT_MARKER);
  }

  set(
    path: string,
    data: DataInput,
    options: { readonly version?: number | undefined } = {},
    extra?: unknown,
  ): Transaction {
    checkArguments('set(path, data, options)', options, extra);
    const expectedVersion = versionOf(options);
    return this.#add({ kind: 'set', path: this.#rooted(path), data: this.#data(data, path), expectedVersion });
  }

  delete(path: string, options: { readonly version?: number | undefined } = {}, extra?: unknown): Transaction {
    checkArguments('delete(path, options)', options, extra);
    return this.#add({ kind: 'delete', path: this.#rooted(path), expectedVersion: versionOf(options) });
  }

  deleteRecursive(path: string, options: { readonly version?: number | undefined } = {}, extra?: unknown): Transaction {
    checkArguments('deleteRecursive(path, options)', options, extra);
    return this.#add({ kind: 'deleteRecursive', path: this.#rooted(path), expectedVersion: versionOf(options) });
  }

  check(path: string, version?: number): Transaction {
    return this.#add({ kind: 'check', path: this.#rooted(path), expectedVersion: requireVersion(version) });
  }

  checkAbsent(path: string): Transaction {
    return this.#add({ kind: 'checkAbsent', path: this.#rooted(path) });
  }

  advanceSequence(path: string, next: number): Transaction {
    return this.#add({
      kind: 'advanceSequence',
      path: this.#rooted(path),
      next: integerOption('next', next, 0, SEQUENCE_MAX, 0),
    });
  }

  get(path: string): Transaction {
    return this.#add({ kind: 'get', path: this.#rooted(path) });
  }

  exists(path: string): Transaction {
    return this.#add({ kind: 'exists', path: this.#rooted(path) });
  }

  commit(options: CallOptions = {}, extra?: unknown): Promise<TransactionResult> {
    return promiseTry(() => {
      checkArguments('commit(options)', options, extra);
      return this.run(options).then((result) => this.#requireCommitted(result));
    });
  }

  #requireCommitted(result: TransactionResult): TransactionResult {
    if (result.branch === 'else' && this.#steps === this.#then) throw this.#comparisonError(result);
    if (result.committed) return result;
    const steps = result.branch === 'then' ? this.#then : this.#else;
    for (const [index, step] of result.results.entries()) {
      if (step.kind !== 'failed' || step.code === 'RUNTIME_INCONSISTENCY') continue;
      const { code, path } = step;
      const { kind = 'step' } = steps[index] ?? {};
      const address = `server ${result.serverId}`;
      const text = refusalText(code, path, { told: '', command: `${kind} step`, address, root: this.#caller.root });
      throw makeError({
        ...text,
        code,
        message: `${text.message}: step ${index + 1} of the transaction (${kind}) failed, so no step was applied`,
        refusal: text.message,
        outcome: 'rejected',
        retryable: ERROR_CODES[code].retryable,
        path,
        zxid: result.zxid,
      });
    }
    throw makeError({
      code: 'PROTOCOL',
      message: 'The server reported a failed transaction without an error code',
      outcome: 'rejected',
    });
  }

  run(options: CallOptions = {}, extra?: unknown): Promise<TransactionResult> {
    return promiseTry(() => this.#send(options, extra));
  }

  #send(options: CallOptions, extra: unknown): Promise<TransactionResult> {
    checkArguments('run(options)', options, extra);
    checkCallOptions('transaction', options, []);
    this.#mayGrow();
    this.#sent = true;
    const command = { kind: 'transaction', compares: this.#compares, then: this.#then, else: this.#else } as const;
    const toResult = (reply: Reply, origin: Origin) => this.#toResult(reply, origin);
    return this.#caller.write(command, undefined, this.#bytes, toResult, options);
  }

  /** The reply does not say which comparison was false. */
  #comparisonError({ zxid: at }: TransactionResult): Error {
    const [first, ...others] = new Set(this.#compares.map(({ path }) => path));
    const path = others.length === 0 ? this.#caller.unrooted(first!) : undefined;
    return makeError({
      code: 'BAD_VERSION',
      message: `A comparison of the transaction${path === undefined ? '' : ` on ${path}`} was false, so no step was applied`,
      hint: 'Read again, and retry. To get the branch as a result, call run(), or otherwise() before commit()',
      outcome: 'rejected',
      path,
      zxid: at,
    });
  }

  #add(operation: TransactionOperation): this {
    this.#mayGrow();
    this.#steps.push(operation);
    return this;
  }

  #mayGrow(): void {
    if (this.#sent) throw badArguments('The transaction has already been sent', 'Create a new transaction');
    if (this.#compares.length + this.#then.length + this.#else.length <= PARTS_MAX) return;
    throw badArguments(`The transaction has more than ${PARTS_MAX} comparisons and steps`);
  }

  #rooted(path: string, prefix = false): string {
    return this.#caller.rooted(requirePath(path, prefix));
  }

  #data(data: DataInput, path: string): Uint8Array | null {
    const bytes = encodeData(data, this.#caller.clusterAccess.options.messageBytesMax, path) ?? null;
    this.#bytes += bytes?.byteLength ?? 0;
    return bytes;
  }

  #compare(path: string, operator: Compare['operator'], target: string, operand: unknown): Compare {
    switch (target) {
      case 'version':
      case 'cversion':
        return { path, operator, target, operand: integerOption(target, operand, -0x8000_0000, 0x7fff_ffff, 0) };
      case 'czxid':
      case 'mzxid':
        return { path, operator, target, operand: toZxid(zxid(target, operand)) };
      case 'value':
        return { path, operator, target, operand: this.#data(operand as DataInput, path) };
      case 'exists':
        return { path, operator, target, operand: flag(target, operand, true) };
      default:
        throw badArguments(
          `Unknown comparison field ${describeValue(target)}`,
          'Valid fields: version, cversion, czxid, mzxid, value, exists',
        );
    }
  }

  #toResult(reply: Reply, { serverId, leaderId }: Origin): TransactionResult {
    const { branch, committed, results, zxid: at } = expectKind(reply, 'transaction');
    const steps = results.map((result) => this.#toStep(result));
    return { branch, committed, results: steps, zxid: toBigint(at), serverId, leaderId };
  }

  #toStep(result: OperationResult): StepResult {
    switch (result.kind) {
      case 'created': {
        const { path, stat, created } = result;
        return { kind: 'created', path: this.#caller.unrooted(path), stat: toStat(stat), created };
      }
      case 'set':
        return { kind: 'set', stat: toStat(result.stat) };
      case 'deleted':
        return { kind: 'deleted', deleted: 1 };
      case 'deletedRecursive':
        return { kind: 'deleted', deleted: result.count };
      case 'got': {
        const data = ownBytes(result.data ?? undefined);
        return { kind: 'got', data, stat: toStat(result.stat), text: () => decodeText(data) };
      }
      case 'existed':
        return { kind: 'existed', stat: result.stat && toStat(result.stat) };
      case 'ok':
        return { kind: 'ok' };
      case 'error':
        return {
          kind: 'failed',
          code: result.code,
          path: result.path === undefined ? undefined : this.#caller.unrooted(result.path),
        };
    }
  }
}

function versionOf(options: { readonly version?: number | undefined }): number {
  onlyKnown('the step', options, ['version']);
  return requireVersion(options.version);
}
