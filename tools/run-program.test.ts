import { expect, it } from 'vitest';
import { runProgram, runProgramSync } from './run-program.ts';

it('finds npm, which is a .cmd file on Windows', { tags: 'slow' }, async () => {
  expect(await runProgram('npm', ['--version'])).toMatch(/^\d+\.\d+/);
});

it('reports the exit code and the output of a program that fails', async () => {
  const args = ['-e', 'console.error(6 * 7); process.exitCode = 3'];
  await expect(runProgram(process.execPath, args)).rejects.toThrow(/ended with 3\n.*42/);
  expect(() => runProgramSync(process.execPath, args)).toThrow(/ended with 3\n.*42/);
});
