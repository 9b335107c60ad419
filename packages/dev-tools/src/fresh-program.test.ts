import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { freshProgram } from './fresh-program.mjs';

test('a program is made anew when one of its sources has changed, and only then', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'zkl-fresh-'));
  const [main, part] = [join(folder, 'main.ts'), join(folder, 'part.ts')];
  await writeFile(main, "import { answer } from './part.js';\nexport const shown: string = `it is ${answer}`;\n");
  await writeFile(part, 'export const answer: number = 1;\n');
  const made: string[] = [];
  const make = async (): Promise<{ readonly shown: string; readonly madeMs: number }> => {
    const file = await freshProgram(main);
    made.push(fileURLToPath(file));
    const { mtimeMs } = await stat(new URL(file));
    const { shown } = (await import(`${file}?${mtimeMs}`)) as { readonly shown: string };
    return { shown, madeMs: mtimeMs };
  };
  try {
    const first = await make();
    expect(first.shown).toBe('it is 1');
    expect((await make()).madeMs).toBe(first.madeMs);
    await writeFile(part, 'export const answer: number = 22;\n');
    expect((await make()).shown).toBe('it is 22');
  } finally {
    await rm(folder, { recursive: true });
    await Promise.all(
      made.flatMap((file) => [file, file.replace(/mjs$/, 'json')]).map((file) => rm(file, { force: true })),
    );
  }
});
