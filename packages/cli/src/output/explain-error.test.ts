import { ZklError } from '@zkl/client-sdk';
import type { errorPartsOf } from '@zkl/client-sdk/internal/tools';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ClusterError } from '../local-cluster/errors.ts';
import { explainError, formatExplanation, UsageError } from './explain-error.ts';
import { createStyle } from './style.ts';

const zklError = (init: Partial<ReturnType<typeof errorPartsOf>>): ZklError =>
  new ZklError({ code: 'BAD_VERSION', message: 'it has version 4', outcome: 'rejected', ...init });

describe('an error tells what happened, whether the write took effect, and what to do', () => {
  test('a refused write', () => {
    const explanation = explainError(zklError({ path: '/a', zxid: (1n << 32n) | 9n }), true);
    expect(explanation).toMatchObject({ code: 'BAD_VERSION', exitCode: 1, happened: 'it has version 4 (/a).' });
    expect(explanation.effect).toBe('none: it was ordered at zxid 0x100000009 (1:9) and rejected by every server');
    expect(explanation.hint).toContain('`get`, then retry with its current mzxid');
    expect(explanation.json).toEqual({
      error: {
        ...{
          code: 'BAD_VERSION',
          message: 'BAD_VERSION: it has version 4 (/a).',
          outcome: 'rejected',
          retryable: false,
        },
        ...{ path: '/a', zxid: '0x100000009', hint: explanation.hint },
      },
    });
  });

  test('under npx, the commands in a message get that prefix, and the path stays as it is', () => {
    vi.stubEnv('npm_lifecycle_script', 'zkl').stubEnv('npm_config_user_agent', 'npm/11.0.0');
    onTestFinished(() => void vi.unstubAllEnvs());
    const { happened } = explainError(zklError({ message: 'see "zkl whoami"', path: '/todo: zkl upgrade' }), true);
    expect(happened).toBe('see "npx --no-install zkl whoami" (/todo: zkl upgrade).');
  });

  test('a write whose outcome is unknown has an exit code of its own, and is not to be repeated blindly', () => {
    const explanation = explainError(zklError({ code: 'TIMEOUT', message: 'no answer', outcome: 'unknown' }), true);
    expect(explanation).toMatchObject({ exitCode: 3, effect: expect.stringContaining('UNKNOWN') as string });
    expect(explanation.hint).toContain('Read before writing again');
  });

  test('a call to a removed server needs other endpoints, not a quorum', () => {
    // The words of released servers, which send no field for this case.
    const message = 'This server was removed from the cluster, and can be stopped';
    expect(explainError(zklError({ code: 'NO_QUORUM', message, retryable: true }), true).hint).toContain('--endpoints');
  });

  test.each([
    ['NO_NODE', 'default', 'What.', /with `ls`/],
    ['NOT_EMPTY', 'default', 'What.', /rm -r/],
    ['NODE_EXISTS', 'default', 'What. Advice.', /`set`/],
    ['NO_NODE', undefined, 'What. Advice.', /with `ls`/],
    ['NO_NODE', 'parent', 'What. Create it first, or use `create -p`.', /with `ls`/],
    ['NO_NODE', 'grant', 'What. Advice.', /grant higher up/],
    ['NO_AUTH', 'grant', 'What. Advice.', /grant higher up/],
    ['TOO_MANY_NODES', undefined, 'What. Advice.', /smaller subtrees/],
    ['TOO_MANY_NODES', 'depth', 'What. Advice.', /^$/],
  ] as const)('%s of the variant %s gets its advice, whatever its words', (code, variant, happened, hint) => {
    const explanation = explainError(zklError({ code, variant, message: 'What', hint: 'Advice' }), true);
    expect(explanation.happened).toBe(happened);
    expect(explanation.hint ?? '').toMatch(hint);
  });

  test('a read has no effect to speak of', () => {
    expect(explainError(zklError({ code: 'NO_NODE' }), false)).toMatchObject({ effect: undefined, exitCode: 1 });
  });

  test('usage, processes, interruption, and what nobody expected', () => {
    expect(explainError(new UsageError('so not', 'but so'), false)).toMatchObject({
      code: 'USAGE',
      exitCode: 2,
      hint: 'but so',
    });
    expect(explainError(new ClusterError('PORT_IN_USE', 'taken', 'choose'), false)).toMatchObject({
      code: 'PORT_IN_USE',
      exitCode: 1,
    });
    expect(explainError(new DOMException('interrupted', 'AbortError'), true)).toMatchObject({ exitCode: 130 });
    expect(explainError(zklError({ code: 'ABORTED' }), true)).toMatchObject({ exitCode: 130 });
    expect(explainError(zklError({ code: 'ABORTED', outcome: 'unknown' }), true)).toMatchObject({ exitCode: 3 });
    expect(explainError(new Error('odd'), false)).toMatchObject({ code: 'INTERNAL', happened: 'odd', exitCode: 1 });
  });

  test('an interruption has had no effect, unless the command may be between two steps', () => {
    const effectOf = (command: string) =>
      explainError(new DOMException('interrupted', 'AbortError'), true, undefined, false, command).effect;
    expect([effectOf('import'), effectOf('cluster resize')]).toEqual(['none: nothing was changed', undefined]);
  });

  test('what the words are to blame for ends with 2, whoever finds it', () => {
    const unknownServer = new ClusterError('UNKNOWN_SERVER', 'there is no server 9', 'Its servers are 1, 2, 3.');
    for (const error of [zklError({ code: 'BAD_ARGUMENTS' }), unknownServer])
      expect(explainError(error, true)).toMatchObject({ exitCode: 2 });
  });

  test('only of a write it can be unknown whether it was applied', () => {
    const lost = zklError({ code: 'TIMEOUT', outcome: 'unknown' });
    expect(explainError(lost, false)).toMatchObject({
      exitCode: 1,
      hint: expect.stringContaining('--timeout') as string,
    });
    expect(explainError(new Error('odd'), true)).toMatchObject({ exitCode: 3 });
  });

  test('is shown on lines of its own', () => {
    const text = formatExplanation(explainError(zklError({}), true), createStyle(false));
    expect(text.split('\n').map((line) => line.trim().split(/\s+/)[0])).toEqual(['BAD_VERSION', 'effect', 'to']);
  });
});

test.each(['NO_QUORUM', 'CONNECTION_LOSS'] as const)(
  '%s advises `cluster` commands only for a local cluster',
  (code) => {
    const hint = (isLocal: boolean) => explainError(zklError({ code }), false, undefined, isLocal).hint;
    expect(hint(true)).toMatch(/cluster (restart|status)/);
    expect(hint(false)).not.toContain('cluster');
  },
);
