import { appendWrite, ByteWriter } from '@zkl/wire';
import { expect, it, vi } from 'vitest';
import { CLIENT, rulesOf } from '../../testing/test-write-rules.ts';
import { OperationParser, type ParserStream } from './operation-parser.ts';
import type { SessionStreamDependencies } from './stream-dependencies.ts';
import type { StreamWrite } from './stream-write.ts';

// The pipeline resends a write with an id to the next leader. One without would be applied twice.
it.each([
  { hasWriteId: false, ordered: false },
  { hasWriteId: true, ordered: false },
  { hasWriteId: true, ordered: true },
])('the pipeline learns how a write may be retried: %o', ({ hasWriteId, ordered }) => {
  const submit = vi.fn<(write: StreamWrite) => void>();
  const parser = new OperationParser(rulesOf(1) as SessionStreamDependencies, undefined, {
    client: CLIENT,
    port: {},
    attachment: {},
    queue: { beginMessage() {}, push() {}, endMessage() {} },
    pipeline: { submit },
  } as unknown as ParserStream);
  const writeId = hasWriteId ? { clientId: 'client', requestId: 1, answeredThrough: 0 } : undefined;
  const writer = new ByteWriter();
  appendWrite({ kind: 'delete', path: '/a', expectedVersion: -1 }, { writeId, ordered }, writer);
  expect(parser.enqueue(writer.content())).toBe(true);
  expect(submit.mock.calls).toMatchObject([[{ hasWriteId, ordered }]]);
});
