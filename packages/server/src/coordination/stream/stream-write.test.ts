import { asCaller, ResultEncoder, type Result } from '@zkl/wire';
import { expect, it, vi } from 'vitest';
import { OperationReplier, type ReplierStream } from './operation-replier.ts';
import type { SessionStreamDependencies } from './stream-dependencies.ts';
import { StreamWrite } from './stream-write.ts';
import { testOwners } from '../../testing/test-owners.ts';

it('knows when an id went to another caller between two attempts of a write', () => {
  const forgotten: Result = { kind: 'error', code: 'CLIENT_FORGOTTEN', zxid: { epoch: 2, counter: 1 }, path: '/' };
  const verdictOf = (result: Result | Uint8Array, mayBeApplied: boolean): boolean => {
    const write = new StreamWrite(asCaller(Uint8Array.of(), Uint8Array.of(0x82)), true, true, {
      bytes: 0,
      owner: testOwners({}).ownerAt('a'),
      arrivedAtMs: 0,
      queuedBytes: 0,
      left: 1,
    });
    return Object.assign(write, { result, mayBeApplied }).hasLostWriteId;
  };
  expect(verdictOf(forgotten, true)).toBe(true);
  expect(verdictOf(new ResultEncoder().encode(forgotten), true)).toBe(true);
  expect(verdictOf(forgotten, false)).toBe(false);
  expect(verdictOf({ ...forgotten, code: 'NO_NODE' }, true)).toBe(false);
});

it('a write that has lost its id closes the stream, because a reply would call it rejected', () => {
  const onCallerChanged = vi.fn<() => void>();
  const replier = new OperationReplier(
    {} as SessionStreamDependencies,
    { onCallerChanged } as unknown as ReplierStream,
  );
  expect(replier.tryReply({ kind: 'write', state: 'done', hasLostWriteId: true } as StreamWrite)).toBe(false);
  expect(onCallerChanged).toHaveBeenCalledOnce();
});
