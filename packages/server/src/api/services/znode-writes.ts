import { create } from '@bufbuild/protobuf';
import type { ServiceImpl } from '@connectrpc/connect';
import {
  CreateMode,
  CreateResponseSchema,
  DeleteRecursiveResponseSchema,
  DeleteResponseSchema,
  PutResponseSchema,
  SetQuotaResponseSchema,
  SetResponseSchema,
  type CreateRequest,
  type Quota as ProtoQuota,
  type ZnodeService,
} from '@zkl/protocol';
import type { Command, Quota } from '@zkl/wire';
import { badArguments, rejected, type Failure } from '../../base/errors/request-failure.ts';
import { readCreate } from './create-request.ts';
import type { UnaryRequests } from './unary-requests.ts';
import { checked, pathFailure, valueFailure } from './request-checks.ts';
import { statToProto } from '../../coordination/watch/stat-codec.ts';
import { readTransaction, transactionToProto } from './transaction-codec.ts';

type Writes = 'create' | 'put' | 'set' | 'delete' | 'deleteRecursive' | 'transact' | 'setQuota';

/**
 * Implements ZnodeService's writes: converts each request to a command, and its result to a
 * response.
 */
export function znodeWrites(unary: UnaryRequests): Pick<ServiceImpl<typeof ZnodeService>, Writes> {
  return { ...nodeWrites(unary), ...treeWrites(unary) };
}

function nodeWrites(unary: UnaryRequests): Pick<ServiceImpl<typeof ZnodeService>, 'create' | 'put' | 'set' | 'delete'> {
  return {
    create: (request, context) =>
      unary.write(
        context,
        createCommand(request, unary.valueBytesMax),
        request.writeId,
        (result, header) =>
          result.kind === 'created'
            ? create(CreateResponseSchema, {
                header,
                path: result.path,
                stat: statToProto(result.stat),
                created: result.created,
              })
            : undefined,
        request.session,
      ),
    put: ({ path, data, writeId, session }, context) =>
      unary.write(
        context,
        checked([pathFailure(path, false), valueFailure(data, unary.valueBytesMax, path)], {
          kind: 'put',
          path,
          data: data ?? null,
        }),
        writeId,
        (result, header) =>
          result.kind === 'set' || (result.kind === 'created' && result.path === path)
            ? create(PutResponseSchema, { header, stat: statToProto(result.stat), created: result.kind === 'created' })
            : undefined,
        session,
      ),
    set: ({ path, data, expectedVersion, writeId, session }, context) =>
      unary.write(
        context,
        checked([pathFailure(path, false), valueFailure(data, unary.valueBytesMax, path)], {
          kind: 'set',
          path,
          data: data ?? null,
          expectedVersion: expectedVersion ?? -1,
        }),
        writeId,
        (result, header) =>
          result.kind === 'set' ? create(SetResponseSchema, { header, stat: statToProto(result.stat) }) : undefined,
        session,
      ),
    delete: ({ path, expectedVersion, writeId, session }, context) =>
      unary.write(
        context,
        checked([pathFailure(path, false)], { kind: 'delete', path, expectedVersion: expectedVersion ?? -1 }),
        writeId,
        (result, header) => (result.kind === 'deleted' ? create(DeleteResponseSchema, { header }) : undefined),
        session,
      ),
  };
}

function treeWrites(
  unary: UnaryRequests,
): Pick<ServiceImpl<typeof ZnodeService>, 'deleteRecursive' | 'transact' | 'setQuota'> {
  return {
    deleteRecursive: ({ path, expectedVersion, writeId, session }, context) =>
      unary.write(
        context,
        checked([pathFailure(path, false)], { kind: 'deleteRecursive', path, expectedVersion: expectedVersion ?? -1 }),
        writeId,
        (result, header) =>
          result.kind === 'deletedRecursive'
            ? create(DeleteRecursiveResponseSchema, { header, deleted: result.count })
            : undefined,
        session,
      ),
    transact: (request, context) =>
      unary.write(
        context,
        readTransaction(request, unary.valueBytesMax),
        request.writeId,
        (result, header) => (result.kind === 'transaction' ? transactionToProto(result, header) : undefined),
        request.session,
      ),
    setQuota: ({ path, quota, writeId }, context) =>
      unary.write(context, quotaCommand(path, quota), writeId, (result, header) =>
        result.kind === 'quotaSet' ? create(SetQuotaResponseSchema, { header }) : undefined,
      ),
  };
}

function createCommand(request: CreateRequest, valueBytesMax: number): Command | Failure {
  const { sequential, mode, session } = request;
  if (sequential && mode !== CreateMode.UNSPECIFIED) {
    return badArguments('Set either mode or the older field sequential, not both.');
  }
  const asked = sequential ? CreateMode.PERSISTENT_SEQUENTIAL : mode;
  const command = readCreate({ ...request, mode: asked }, valueBytesMax, session !== undefined);
  return 'code' in command || !request.parents ? command : { ...command, kind: 'createWithParents' };
}

function quotaCommand(path: string, quota: ProtoQuota | undefined): Command | Failure {
  const failure = pathFailure(path, false);
  if (failure !== undefined) return failure;
  if (quota === undefined) return { kind: 'setQuota', path, quota: null };
  const bounds: Quota = {
    countSoft: boundOf(quota.countSoft),
    countHard: boundOf(quota.countHard),
    bytesSoft: boundOf(quota.bytesSoft),
    bytesHard: boundOf(quota.bytesHard),
  };
  if (Object.values(bounds).every((bound) => bound === undefined || Number.isSafeInteger(bound))) {
    return { kind: 'setQuota', path, quota: bounds };
  }
  return rejected('BAD_ARGUMENTS', { path, message: 'Each limit of a quota must be below 2^53.' });
}

function boundOf(bound: bigint | undefined): number | undefined {
  return bound === undefined ? undefined : Number(bound);
}
