import { PassThrough } from 'node:stream';
import { type Environment, main } from '../../packages/cli/src/main.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';

/**
 * Types lines into an interactive `zkl --json` in this process, and returns the objects that it has
 * printed. Unlike a script, that shell continues after a failure.
 */
export async function typeIntoShell(
  words: readonly string[],
  lines: readonly string[],
): Promise<Record<string, unknown>[]> {
  await using cleanup = new Cleanup();
  const terminal = () => Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY: true, columns: 80 });
  const [stdin, stdout] = [terminal(), terminal()];
  let screen = '';
  stdout.on('data', (text: string) => (screen += text));
  const variables = { NO_COLOR: '1', ZKL_HISTORY: `${await temporaryDirectory(cleanup)}/history` };
  stdin.write([...lines, 'exit', ''].join('\r'));
  await main(['--json', ...words], { stdin, stdout, stderr: stdout, variables } as unknown as Environment);
  return (screen.match(/\{"ok":.*\}/g) ?? []).map((line) => JSON.parse(line) as Record<string, unknown>);
}
