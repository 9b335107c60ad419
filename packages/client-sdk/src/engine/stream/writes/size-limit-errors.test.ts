import { create } from '@bufbuild/protobuf';
import { AttachWelcomeSchema } from '@zkl/protocol';
import { OperationReader, type ClientCommand } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import type { ZklError } from '../../../base/api/zkl-error.ts';
import { CLIENT_BOUNDS } from '../../../base/options/client-bounds.ts';
import { AbandonedWrites } from './abandoned-writes.ts';
import { Exclusions } from './exclusions.ts';
import { fakeInternals } from '../../../testing/fake-internals.ts';
import { WriteIdentity } from './write-identity.ts';
import { Operation } from '../../shared/pipeline-operation.ts';
import { OperationQueue } from '../operation-queue.ts';
import { OperationWriter } from '../operation-writer.ts';
import { sizesOf } from './size-limit-errors.ts';

const nothing = (): void => undefined;

function write(command: ClientCommand, bytes: number): Operation {
  return new Operation({ kind: 'write', command }, '/a', bytes, nothing, nothing, nothing);
}

function set(bytes: number): Operation {
  return write({ kind: 'set', path: '/a', data: new Uint8Array(bytes), expectedVersion: -1 }, bytes);
}

/**
 * The sizes of the messages that come of these writes, the numbers of writes in each, and what is
 * refused.
 */
function send(operations: readonly Operation[], welcome: { valueBytesMax: number; writeBytesMax: number }) {
  const counts = { writesInFlightMax: 10_000, writesQueuedMax: 0, readsInFlightMax: 1, readsQueuedMax: 0 };
  const queue = new OperationQueue({ ...counts, bounds: CLIENT_BOUNDS });
  const abandoned = new AbandonedWrites();
  const identity = new WriteIdentity(abandoned, fakeInternals().diagnostics.assert);
  const exclusions = new Exclusions(abandoned, identity, false, nothing);
  const writer = new OperationWriter({ identity, exclusions, session: undefined, seen: undefined });
  writer.sizes = sizesOf(create(AttachWelcomeSchema, welcome));
  for (const operation of operations) queue.add(operation);
  const refused: ZklError[] = [];
  const messages: { readonly bytes: number; readonly writes: number }[] = [];
  for (;;) {
    const message = writer.next(queue, (_, error) => refused.push(error));
    if (message.byteLength === 0) return { messages, refused, queue };
    const reader = new OperationReader();
    reader.reset(message);
    let writes = 0;
    while (reader.next()) writes += 1;
    messages.push({ bytes: message.byteLength, writes });
    // So that there is room for the next.
    for (const operation of [...queue.inFlight]) queue.onAnswered(operation);
  }
}

describe('writes and what a server takes', () => {
  it('refuses a value that is too large, and a write that is, with the limit; the others keep their numbers', () => {
    const path = `/${'x'.repeat(4_000)}`;
    const creates = Array.from({ length: 1_100 }, () => ({ kind: 'delete', path, expectedVersion: -1 }) as const);
    const transaction = write({ kind: 'transaction', compares: [], then: creates, else: [] }, 0);
    const [first, last] = [set(10), set(20)];
    const large = set(4_200_000);
    const { messages, refused } = send([first, large, transaction, last], {
      valueBytesMax: 1_048_576,
      writeBytesMax: 4_194_304,
    });
    expect(refused.map(({ code, outcome }) => [code, outcome])).toEqual([
      ['VALUE_TOO_LARGE', 'rejected'],
      ['MESSAGE_TOO_LARGE', 'rejected'],
    ]);
    expect(refused[0]?.message).toContain('1048576');
    expect(refused[1]?.message).toContain('4194304');
    expect([first.requestId, large.requestId, last.requestId]).toEqual([1, 0, 2]);
    expect([large.attempts, large.mayBeApplied]).toEqual([0, false]);
    expect(messages.reduce((sum, { writes }) => sum + writes, 0)).toBe(2);
  });

  it('leaves it to the server whether a value that it reads is too large: its limit may have changed', () => {
    const { messages, refused } = send([set(1_048_577)], { valueBytesMax: 1_048_576, writeBytesMax: 4_194_304 });
    expect([refused, messages.length]).toEqual([[], 1]);
  });

  it('sends a large write alone, and many small ones together', () => {
    const many = Array.from({ length: 3_000 }, () => set(100));
    const { messages, refused } = send([set(10), set(1_000_000), ...many], {
      valueBytesMax: 1_048_576,
      writeBytesMax: 4_194_304,
    });
    expect(refused).toEqual([]);
    expect(messages.slice(0, 2).map(({ writes }) => writes)).toEqual([1, 1]);
    expect(messages.length).toBeLessThan(7);
  });
});
