import type { OperationResult, Reply } from '@zkl/wire';
import type { Origin } from '../../engine/shared/pipeline-operation.ts';
import { toRefusal } from '../../engine/stream/operation-errors.ts';
import { refusalError } from '../../transport/errors/call-failure.ts';

/** The reply to a create of `path`, also if a recipe has sent it as a transaction's first step. */
export function createReplyOf(reply: Reply, origin: Origin, path: string, root: string): Reply | OperationResult {
  const step = reply.kind === 'transaction' ? (reply.results[0] ?? reply) : reply;
  if (step.kind !== 'error') return step;
  const call = { kind: 'write', command: 'create', path, root, mayBeApplied: false, attempts: 1 } as const;
  throw refusalError(call, toRefusal(step).failure, `server ${origin.serverId}`);
}
