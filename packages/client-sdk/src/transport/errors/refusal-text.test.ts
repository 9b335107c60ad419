import { create } from '@bufbuild/protobuf';
import { ErrorDetailSchema, Outcome } from '@zkl/protocol';
import { ERROR_CODES } from '@zkl/wire';
import { expect, it } from 'vitest';
import { toRefusal } from '../../engine/stream/operation-errors.ts';
import { deadlineError, refusalError } from './call-failure.ts';

const codes = Object.keys(ERROR_CODES) as (keyof typeof ERROR_CODES)[];

it.each(codes)('%s names the znode, and says what to do once', (code) => {
  for (const command of ['set', 'create', 'put']) {
    const call = { kind: 'write', path: '/a/b', command, attempts: 1, mayBeApplied: false, last: undefined } as const;
    const reply = { kind: 'error', code, path: undefined, zxid: { epoch: 1, counter: 1 } } as const;
    const { message } = refusalError(call, toRefusal(reply).failure, 'server 1');
    expect(message).toContain('/a/b');
    expect(message.startsWith(`${code}: `)).toBe(true);
    const sentences = message.split('. ');
    expect(new Set(sentences).size).toBe(sentences.length);
  }
});

it('names the parent that is missing where a znode was to be made', () => {
  const call = {
    kind: 'write',
    path: '/a/b/c-',
    command: 'create',
    attempts: 1,
    mayBeApplied: false,
    last: undefined,
  } as const;
  const reply = { kind: 'error', code: 'NO_NODE', path: undefined, zxid: { epoch: 1, counter: 1 } } as const;
  const { failure } = toRefusal(reply);
  expect(refusalError(call, failure, 'server 1').message).toContain('There is no znode /a/b, the parent of /a/b/c-');
  const rooted = { ...call, path: '/x', root: '/app' };
  expect(refusalError(rooted, failure, 'server 1').message).toContain(
    'There is no znode /app, the root of this client',
  );
});

it("a server's own advice stands alone: that of the code could contradict it", () => {
  const told =
    'Server 3 has the members 3, and a cluster with the members 1, 2, 3 counts on it: start it with that list.';
  const { hint } = ERROR_CODES.NOT_SYNCED;
  const detail = create(ErrorDetailSchema, { code: 'NOT_SYNCED', outcome: Outcome.REJECTED, retryable: true, hint });
  const failure = { kind: 'refused', code: '', message: `NOT_SYNCED: ${told}`, detail } as const;
  const last = { failure, address: 'server 3' };
  const call = { kind: 'read', path: undefined, attempts: 1, mayBeApplied: false, last } as const;
  expect(refusalError(call, failure, 'server 3').message).toBe(`NOT_SYNCED: ${told}`);
  const late = deadlineError(call, { timeoutMs: 5 }, last).message;
  expect(late).toContain(told);
  expect(late).not.toContain(hint.slice(0, -1));
});
