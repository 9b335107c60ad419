import type { Reply, TransactionCommand } from '@zkl/wire';
import type { CallOptions } from '../../base/api/call-options.js';
import type { CreateResult } from '../../base/api/results.js';
import type { Caller } from '../../engine/caller.js';
import { expectKind, toCreateResult } from '../../engine/codec/results.js';
import type { Origin } from '../../engine/shared/operation.js';
import { toRefusal } from '../../engine/stream/operation-errors.js';
import { refusalError } from '../../transport/errors/call-failure.js';

/** Sends a transaction that begins with a create of `path`, and settles like that create. */
export function createByTransaction(
  caller: Caller,
  path: string,
  command: TransactionCommand,
  options: CallOptions,
): Promise<CreateResult> {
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
