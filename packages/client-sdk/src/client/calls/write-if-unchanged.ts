import { ERROR_CODES, type ErrorCode, type Reply, type TransactionOperation } from '@zkl/wire';
import type { ConditionalWriteOptions } from '../../base/api/call-options.ts';
import { makeError } from '../../base/api/zkl-error.ts';
import { zxid } from '../../base/options/validate.ts';
import { toBigint, toZxid } from '../../base/zxid.ts';
import type { Caller } from '../../engine/caller.ts';
import { expectKind } from '../../engine/codec/results.ts';
import type { Origin } from '../../engine/shared/pipeline-operation.ts';
import { refusalText } from '../../transport/errors/refusal-text.ts';

type ConditionalCommand = Extract<TransactionOperation, { kind: 'set' | 'delete' | 'deleteRecursive' }>;

/**
 * Sends a set or a delete. Commands can only compare versions, so with the option `mzxid` it
 * travels in a transaction. Its result and its errors are still those of the plain command.
 */
export function writeIfUnchanged<T>(
  caller: Caller,
  command: ConditionalCommand,
  path: string,
  toResult: (reply: Reply, origin: Origin) => T,
  options: ConditionalWriteOptions,
): Promise<T> {
  const bytes = command.kind === 'set' ? (command.data?.byteLength ?? 0) : 0;
  if (options.mzxid === undefined) return caller.write(command, path, bytes, toResult, options);
  const operand = toZxid(zxid('mzxid', options.mzxid));
  const transaction = {
    kind: 'transaction',
    compares: [{ path: command.path, operator: '=', target: 'mzxid', operand }],
    then: [command],
    // This tells a missing znode from a changed one.
    else: [{ kind: 'check', path: command.path, expectedVersion: -1 }],
  } as const;
  return caller
    .write(
      transaction,
      path,
      bytes,
      (reply, origin) => [expectKind(reply, 'transaction'), { ...origin }] as const,
      options,
    )
    .then(([{ branch, results, zxid: at }, origin]) => {
      const [step] = results;
      if (branch === 'then' && step !== undefined && step.kind !== 'error') return toResult(step as Reply, origin);
      const code: ErrorCode = step?.kind === 'error' ? step.code : 'BAD_VERSION';
      const text = refusalText(code, path, { told: '', command: command.kind, address: `server ${origin.serverId}` });
      const { retryable } = ERROR_CODES[code];
      throw makeError({ ...text, code, outcome: 'rejected', retryable, path, zxid: toBigint(at) });
    });
}
