import { expect, test } from 'vitest';
import { blocksOf, readPage } from '../cli/manual/follow-page.ts';

const withoutIndent = (code: string): string => code.replaceAll(/^ +/gm, '');

test("the guide's samples are parts of the example, whose tests run them", async () => {
  const files = await Promise.all(['agents', 'server'].map((name) => readPage(`examples/long-tasks/${name}.ts`)));
  const blocks = blocksOf(await readPage('docs/long-tasks.md'));
  expect(blocks.length).toBeGreaterThan(5);
  for (const { text } of blocks) expect(withoutIndent(files.join(''))).toContain(withoutIndent(text));
});
