/** Creates that need a transaction, but settle like a plain `create`. */
import type { Reply, TransactionCommand } from '@zkl/wire';
import { IMPLICIT_MARKER } from '@zkl/wire/internal';
import type { CallOptions } from '../../base/api/call-options.js';
import type { CreateResult } from '../../base/api/results.js';
import type { Caller } from '../../engine/caller.js';
import { expectKind, toCreateResult } from '../../engine/codec/results.js';
import type { Origin } from '../../engine/shared/operation.js';
import { toRefusal } from '../../engine/stream/operation-errors.js';
import { refusalError } from '../../transport/errors/call-failure.js';

export function createImplicitContainer(
  caller: Caller,
  path: string,
  ifAbsent: boolean,
  options: CallOptions,
): Promise<CreateResult> {
  const create = { kind: 'create', path: caller.rooted(path), data: null, mode: 'container', ifAbsent } as const;
  return send(caller, path, { kind: 'transaction', compares: [], then: [create, IMPLICIT_MARKER], else: [] }, options);
}

/** See `ONLY_IF_ABSENT`. */
export function createOnlyIfAbsent(caller: Caller, path: string, options: CallOptions): Promise<CreateResult> {
  const create = { kind: 'create', path: caller.rooted(path), data: null, mode: 'persistent', ifAbsent: true } as const;
  const compares = [{ path: create.path, target: 'exists', operator: '=', operand: false }] as const;
  // In any other mode, `ifAbsent` only reports the existing znode.
  const report = { ...create, mode: 'container' } as const;
  return send(caller, path, { kind: 'transaction', compares, then: [create], else: [report] }, options);
}

/** Each branch of `command` must begin with a create of `path`. */
function send(caller: Caller, path: string, command: TransactionCommand, options: CallOptions): Promise<CreateResult> {
  const toResult = (reply: Reply, origin: Origin): CreateResult => {
    const [step] = expectKind(reply, 'transaction').results;
    if (step?.kind !== 'error')
      return toCreateResult(step?.kind === 'created' ? step : reply, origin, caller.rooted(path), caller.root);
    const history = {
      kind: 'write',
      command: 'create',
      path,
      root: caller.root,
      unsettled: false,
      attempts: 1,
    } as const;
    throw refusalError(history, toRefusal(step).failure, `server ${origin.serverId}`);
  };
  return caller.write(command, path, 0, toResult, options);
}
