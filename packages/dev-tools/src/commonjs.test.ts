import { runInNewContext } from 'node:vm';
import { transform } from 'esbuild';
import { expect, test } from 'vitest';
import { toCommonJs } from './commonjs.mjs';

test.each([
  { keepsBuiltinsLive: true, called: 'patched' },
  { keepsBuiltinsLive: false, called: 'original' },
])('with keepsBuiltinsLive: $keepsBuiltinsLive, a module calls the $called function', async (row) => {
  const { code } = await transform(`import * as fs from 'node:fs/promises'; export const open = () => fs.open();`);
  const fs = { open: () => 'original' };
  const exports: Partial<typeof fs> = {};
  runInNewContext(await toCommonJs(code, row), { exports, require: () => fs });
  fs.open = () => 'patched';
  expect(exports.open?.()).toBe(row.called);
});
