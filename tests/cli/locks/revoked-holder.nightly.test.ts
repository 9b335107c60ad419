import { expect, test } from 'vitest';
import { fileWith, hashOf, POLICY, startGuarded, tokenOf } from '../../auth/support.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startZkl, zkl } from '../run-zkl.ts';

test.each([
  ['with a command', ['--', 'sleep', '600']],
  ['without a command', []],
])('`zkl lock` reports that a revoked token cost it the lock, %s', async (_name, command) => {
  await using cleanup = new Cleanup();
  const { baseUrl, setPolicy } = await startGuarded(cleanup);
  const access = ['--endpoints', baseUrl, '--token-file', await fileWith(cleanup, tokenOf('app'))];
  await using holder = startZkl(['lock', '/top/app/l', '--json', '--session-timeout', '2s', ...access, ...command]);
  await holder.line(({ event }) => event === 'acquired');
  await setPolicy(POLICY.replace(hashOf(tokenOf('app')), hashOf('another')));
  expect(await holder.line(({ ok }) => ok === false)).toMatchObject({
    error: { code: 'HOLD_LOST', message: expect.stringContaining('CREDENTIALS_REFUSED') as string },
  });
  expect(await holder.ended).toBe(1);
});

test('`zkl watch` and `zkl elect` exit if the token is wrong', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startGuarded(cleanup);
  const environment = { ZKL_ENDPOINTS: baseUrl, ZKL_TOKEN: 'a-wrong-one' };
  for (const command of ['watch', 'elect']) {
    const { code, stderr } = await zkl([command, '/top/app', '--', 'true'], { environment, timeoutMs: 30_000 });
    expect([code, stderr]).toEqual([1, expect.stringContaining('CREDENTIALS_REFUSED')]);
  }
});
