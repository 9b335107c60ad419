import { PassThrough } from 'node:stream';
import { afterEach, expect, test, vi } from 'vitest';
import { GuardedCommand } from '../../child-process/guarded-command.js';
import { Output } from '../../output/output.js';
import { Connection } from '../../framework/context.js';
import { runHeld } from './held-command.js';

afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
});

test(
  'a lost lock is reported at once if the command cannot be killed, and fails the run',
  { tags: 'signals' },
  async () => {
    const error = new PassThrough();
    const output = new Output({ json: false, colors: false, streams: { out: new PassThrough(), error } });
    const context = { output, connection: new Connection({ timeoutMs: 1 }), signal: new AbortController().signal };
    const lost = new AbortController();
    const release = () => Promise.reject(new Error('the release was refused'));
    const running = runHeld(context, ['sleep', '600'], { token: 1n, signal: lost.signal, release });
    const kill = vi.spyOn(process, 'kill').mockImplementation(() => {
      throw Object.assign(new Error('kill EPERM'), { code: 'EPERM' });
    });
    lost.abort();
    const pid = Math.abs(kill.mock.calls[0]![0]);
    const report = String(error.read(error.readableLength));
    kill.mockRestore();
    process.kill(pid, 'SIGTERM');
    await expect(running).rejects.toMatchObject({ code: 'HOLD_LOST' });
    expect(report).toMatch(new RegExp(`^HOLD_LOST .*no permission to kill.*: ${pid}\n`));
  },
);

test.each([
  ['an interruption', { value: 130 }],
  ['the loss of the lock', { reason: { code: 'HOLD_LOST' } }],
])(
  '%s before the start ends the command, and the lock is released',
  { tags: ['signals', 'slow'] },
  async (cause, outcome) => {
    const output = new Output({
      json: false,
      colors: false,
      streams: { out: new PassThrough(), error: new PassThrough() },
    });
    const signalOf = (name: string) => (cause.includes(name) ? AbortSignal.abort() : new AbortController().signal);
    const context = { output, connection: new Connection({ timeoutMs: 1 }), signal: signalOf('interruption') };
    const release = vi.fn(() => new Promise<void>((resolve) => setImmediate(resolve)));
    const running = runHeld(context, ['sleep', '600'], { token: 1n, signal: signalOf('loss'), release });
    expect(await Promise.allSettled([running])).toMatchObject([outcome]);
    expect(release).toHaveResolved();
  },
);

test(
  'a command that succeeds fails the run if the loss is noticed only after its exit',
  { tags: 'signals' },
  async () => {
    const streams = { out: new PassThrough(), error: new PassThrough() };
    const output = new Output({ json: false, colors: false, streams });
    const context = { output, connection: new Connection({ timeoutMs: 1 }), signal: new AbortController().signal };
    const lost = new AbortController();
    const wait = vi.spyOn(GuardedCommand.prototype, 'wait').mockImplementation(function (
      this: GuardedCommand,
      listener,
    ) {
      wait.mockRestore();
      return this.wait(listener).finally(() => lost.abort());
    });
    const running = runHeld(context, ['true'], { token: 1n, signal: lost.signal, release: () => Promise.resolve() });
    await expect(running).rejects.toThrow('was lost while the command was running');
  },
);
