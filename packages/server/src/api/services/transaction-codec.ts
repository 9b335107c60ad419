import { create } from '@bufbuild/protobuf';
import {
  CreateResponseSchema,
  DeleteRecursiveResponseSchema,
  ExistsResponseSchema,
  GetResponseSchema,
  Relation,
  SetResponseSchema,
  TransactResponseSchema,
  type Comparison,
  type Operation,
  type OperationResult as ProtoOperationResult,
  type ResponseHeader,
  type TransactRequest,
  type TransactResponse,
} from '@zkl/protocol';
import { DEFAULT_LIMITS } from '@zkl/state-machine';
import {
  ERROR_CODES,
  type Compare,
  type CompareOperator,
  type OperationResult,
  type TransactionCommand,
  type TransactionOperation,
  type TransactionResult,
} from '@zkl/wire';
import { badArguments, type Failure } from '../../base/errors/request-failure.ts';
import { readCreate } from './create-request.ts';
import { failureDetail } from '../../coordination/watch/failure-detail.ts';
import { pathFailure, valueFailure } from './request-checks.ts';
import { statToProto } from '../../coordination/watch/stat-codec.ts';
import { zxidFromBigint } from '../../base/zxid-codec.ts';

const RELATIONS: Readonly<Record<Relation, CompareOperator>> = {
  [Relation.UNSPECIFIED]: '=',
  [Relation.EQUAL]: '=',
  [Relation.NOT_EQUAL]: '!=',
  [Relation.LESS]: '<',
  [Relation.GREATER]: '>',
};

/**
 * Validates a transaction and converts it to a command, or returns the first problem, so that a
 * malformed one never takes up space in the log.
 */
export function readTransaction(request: TransactRequest, valueBytesMax: number): TransactionCommand | Failure {
  const max = DEFAULT_LIMITS.transactionOperationsMax;
  for (const list of ['comparisons', 'then', 'otherwise'] as const) {
    const { length } = request[list];
    if (length > max)
      return badArguments(`"${list}" has ${length} items, and the limit is ${max}. Split the transaction.`);
  }
  const hasSession = request.session !== undefined;
  const compares = readAll(request.comparisons, 'comparisons', readComparison);
  if ('code' in compares) return compares;
  const operation = (each: Operation): TransactionOperation | Failure => readOperation(each, valueBytesMax, hasSession);
  const then = readAll(request.then, 'then', operation);
  if ('code' in then) return then;
  const otherwise = readAll(request.otherwise, 'otherwise', operation);
  if ('code' in otherwise) return otherwise;
  return { kind: 'transaction', compares, then, else: otherwise };
}

function readAll<T, R extends object>(
  items: readonly T[],
  where: string,
  read: (item: T) => R | Failure,
): R[] | Failure {
  const results: R[] = [];
  for (const item of items) {
    const result = read(item);
    if ('code' in result && 'outcome' in result) {
      return { ...result, message: `${where}[${results.length}]: ${result.message ?? ERROR_CODES[result.code].hint}` };
    }
    results.push(result);
  }
  return results;
}

function readComparison({ path, relation, operand }: Comparison): Compare | Failure {
  const failure = pathFailure(path, false);
  if (failure !== undefined) return failure;
  const operator = (RELATIONS as Readonly<Record<number, CompareOperator | undefined>>)[relation];
  if (operator === undefined) return badArguments('relation is not a known comparison operator.');
  switch (operand.case) {
    case 'version':
    case 'cversion':
      return { path, operator, target: operand.case, operand: operand.value };
    case 'czxid':
    case 'mzxid':
      return { path, operator, target: operand.case, operand: zxidFromBigint(operand.value) };
    case 'value':
      return { path, operator, target: 'value', operand: operand.value.data ?? null };
    case 'exists':
      return { path, operator, target: 'exists', operand: operand.value };
    case undefined:
      return badArguments('A comparison must have an operand.');
  }
}

function readOperation(
  { kind }: Operation,
  valueBytesMax: number,
  hasSession: boolean,
): TransactionOperation | Failure {
  if (kind.case === undefined)
    return badArguments('An operation must have its kind set, such as create, set or delete.');
  if (kind.case === 'create') return readCreate(kind.value, valueBytesMax, hasSession);
  const { path } = kind.value;
  const failure = pathFailure(path, false);
  if (failure !== undefined) return failure;
  switch (kind.case) {
    case 'set': {
      const { data, expectedVersion = -1 } = kind.value;
      return valueFailure(data, valueBytesMax, path) ?? { kind: 'set', path, data: data ?? null, expectedVersion };
    }
    case 'delete':
      return { kind: 'delete', path, expectedVersion: kind.value.expectedVersion ?? -1 };
    case 'deleteRecursive':
      return { kind: 'deleteRecursive', path, expectedVersion: kind.value.expectedVersion ?? -1 };
    case 'check':
      return { kind: 'check', path, expectedVersion: kind.value.expectedVersion };
    case 'checkAbsent':
    case 'get':
    case 'exists':
      return { kind: kind.case, path };
  }
}

/** Converts the state machine's result of a transaction to a `TransactResponse`. */
export function transactionToProto(result: TransactionResult, header: ResponseHeader): TransactResponse {
  return create(TransactResponseSchema, {
    header,
    compared: result.branch === 'then',
    committed: result.committed,
    results: result.results.map((each) => ({ kind: resultKind(each) })),
  });
}

function resultKind(result: OperationResult): ProtoOperationResult['kind'] {
  switch (result.kind) {
    case 'created': {
      const { path, created, stat } = result;
      return { case: 'create', value: create(CreateResponseSchema, { path, created, stat: statToProto(stat) }) };
    }
    case 'set':
      return { case: 'set', value: create(SetResponseSchema, { stat: statToProto(result.stat) }) };
    case 'deleted':
      return { case: 'delete', value: create(DeleteRecursiveResponseSchema, { deleted: 1 }) };
    case 'deletedRecursive':
      return { case: 'delete', value: create(DeleteRecursiveResponseSchema, { deleted: result.count }) };
    case 'got': {
      const value = create(GetResponseSchema, { stat: statToProto(result.stat), data: result.data ?? undefined });
      return { case: 'get', value };
    }
    case 'existed':
      return { case: 'exists', value: create(ExistsResponseSchema, { stat: result.stat && statToProto(result.stat) }) };
    case 'ok':
      return { case: 'done', value: { $typeName: 'zkl.v1.Done' } };
    case 'error':
      return { case: 'failure', value: failureDetail(result.code, result.path) };
  }
}
