import { expect, test } from 'vitest';
import { run } from '../run-zkl.ts';

test('`npm run demo` runs to its end, and all of its checks pass', async () => {
  const demo = await run('packages/cli/src/demo.ts', [], { timeoutMs: 230_000 });
  expect(demo.stderr).toBe('');
  expect(demo.code).toBe(0);
  expect(demo.stdout).toMatch(/none of \d+ acknowledged writes is lost/);
  expect(demo.stdout).toMatch(/five digests at zxid .*, all equal/);
  expect(demo.stdout).toMatch(/All is well: \d+ checks passed/);
});
