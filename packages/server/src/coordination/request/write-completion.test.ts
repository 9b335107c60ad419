import { ZnodeStateMachine } from '@zkl/state-machine';
import { encodeCommand, type Command, type Result } from '@zkl/wire';
import { expect, it, vi } from 'vitest';
import { outcomeUnknown } from '../../base/errors/request-failure.ts';
import { testOwners } from '../../testing/test-owners.ts';
import { permitFor } from '../../testing/test-permit.ts';
import { ReplicatedLimits } from '../client-limits/session-client-id-limits.ts';
import { WriteCompletion } from './write-completion.ts';

const zxid = { epoch: 1, counter: 1 };
const DELETE: Command = { kind: 'delete', path: '/a', expectedVersion: -1 };
const OPEN: Command = { kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) };

function setUp(command: Command) {
  const client = { permit: permitFor('/').permit, owner: testOwners({}).ownerAt('a') };
  const limits = new ReplicatedLimits(new ZnodeStateMachine());
  const completion = new WriteCompletion(limits, client, encodeCommand(command));
  const finish = (result: Result) => completion.finishReply({ kind: 'result', result });
  return { completion, finish, limits, audited: vi.spyOn(client.permit, 'auditWrite') };
}

it('audits a write that failed without a result, since it may have been applied', () => {
  const { completion, audited } = setUp(DELETE);
  const failure = outcomeUnknown('OUTCOME_UNKNOWN', false, 'The leader was lost.');
  expect(completion.finishReply({ kind: 'failure', failure })).toBe(failure);
  expect(audited).toHaveBeenCalledExactlyOnceWith(encodeCommand(DELETE), 'OUTCOME_UNKNOWN');
});

it('audits a result once, even if the client then disconnects', () => {
  const { completion, finish, audited } = setUp(DELETE);
  const result: Result = { kind: 'deleted', zxid };
  expect(finish(result)).toBe(result);
  completion.audit('CANCELLED');
  expect(audited).toHaveBeenCalledExactlyOnceWith(encodeCommand(DELETE), result);
});

it('turns an error result into a failure', () => {
  const failure = setUp(DELETE).finish({ kind: 'error', code: 'NO_NODE', path: '/a', zxid });
  expect(failure).toMatchObject({ code: 'NO_NODE', outcome: 'rejected', path: '/a', zxid });
});

it('explains a refused session by its limit', () => {
  const { completion } = setUp(OPEN);
  const result: Result = { kind: 'error', code: 'TOO_MANY_SESSIONS', path: '', zxid };
  expect(completion.finish(result)).toBe(result);
  expect(completion.limitFailure).toMatchObject({ code: 'TOO_MANY_SESSIONS', zxid });
});

it("charges a new session to its owner, and reports its timeout without the caller's mark", () => {
  const { finish, limits } = setUp(OPEN);
  expect(finish({ kind: 'sessionOpened', session: zxid, timeoutMs: 1_001, zxid })).toMatchObject({ timeoutMs: 1_000 });
  expect(limits.sessions()).toMatchObject([{ session: zxid }]);
});
