import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { SessionTracker } from './coordination/session/session-tracker.ts';
import { createServer } from './create-server.ts';

it('an assertion that fails in a timer stops an embedded server, and not its process', async () => {
  const onFailed = vi.fn();
  vi.stubGlobal(Symbol.for('zkl.onFailedAssertion'), onFailed);
  const dataDir = await mkdtemp(join(tmpdir(), 'zkl-assert-'));
  const server = await createServer({ port: 0, dataDir, logger: false });
  const advance = vi.spyOn(SessionTracker.prototype, 'advance');
  onTestFinished(async () => {
    advance.mockRestore();
    vi.unstubAllGlobals();
    await server.stop();
    await rm(dataDir, { recursive: true });
  });
  await server.ready;
  // The bug: a session times out at once.
  advance.mockImplementationOnce(function (this: SessionTracker) {
    const session = { epoch: 1, counter: 1_000 };
    this.add(session, 60_000);
    return [session];
  });
  const { code, message } = await server.failed;
  expect(code).toBe('INTERNAL');
  expect(message).toContain('server assertion failed (no session times out before its deadline)');
  expect(onFailed).toHaveBeenCalledOnce();
});
