import type { RefusalReason, ServerId, Zxid } from '@zkl/consensus';
import type { NodeAnswer, ReadError, RegisterAnswer, Result } from '@zkl/state-machine';
import type { Consistency } from '../history/record.ts';
import type { ServerRun } from './server-process.ts';

/** A server's response to a write. With `refused` or `redirected`, it was not applied. */
export type WriteAnswer =
  | { readonly kind: 'done'; readonly result: Result }
  | { readonly kind: 'refused'; readonly reason: RefusalReason }
  | { readonly kind: 'redirected'; readonly leader: ServerId | undefined }
  | { readonly kind: 'unknown' };

export type ReadAnswer =
  | { readonly kind: 'read'; readonly zxid: Zxid; readonly answer: NodeAnswer | ReadError | RegisterAnswer }
  | { readonly kind: 'refused' };

export interface ReadRequest {
  /** The key to read: a path, or `register`. */
  readonly key: string;
  readonly consistency: Consistency;
  readonly atLeast: Zxid;
}

/** Models the server's write path: the leader proposes a write, and other servers redirect it. */
export function submitWrite({ node }: ServerRun, operation: Uint8Array, done: (answer: WriteAnswer) => void): void {
  const { role, serving, leader } = node.status;
  if (role !== 'leading' || !serving) return done({ kind: 'redirected', leader });
  node.propose(operation, (outcome) => {
    if (outcome.kind === 'applied') done({ kind: 'done', result: outcome.result });
    else done(outcome);
  });
}

/** Models the server's read path. The state is read in the same callback that permits the read. */
export function submitRead(
  run: ServerRun,
  request: ReadRequest,
  plantedBugs: ReadonlySet<string>,
  done: (answer: ReadAnswer) => void,
): void {
  const read = (): void =>
    done({ kind: 'read', zxid: run.machine.state.appliedZxid, answer: readKey(run, request.key) });
  const isWeak = plantedBugs.has('edge-reads-without-barrier');
  if (request.consistency === 'local' || (isWeak && request.consistency === 'linearizable')) return read();
  if (request.consistency === 'atLeast') {
    if (plantedBugs.has('edge-ignores-at-least')) return read();
    run.node.whenApplied(request.atLeast, read);
    return;
  }
  run.node.readBarrier((refusal) => {
    if (refusal === undefined) read();
    else done({ kind: 'refused' });
  });
}

function readKey({ machine }: ServerRun, key: string): NodeAnswer | ReadError | RegisterAnswer {
  return key === 'register' ? machine.state.register() : machine.state.get(key);
}
