import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { startZkl } from './run-zkl.js';
import { startSite } from './transfer-site.js';

/** The program under test stands in for an installed package. */
const INSTALLED = 'npx() { shift; "$NODE" "$CLI_PROGRAM_UNDER_TEST" "$@"; }\n';

test('the page on import and export: every command does what it says', async () => {
  await using cleanup = new Cleanup();
  const { endpoint, directory } = await startSite(cleanup);
  const env: NodeJS.ProcessEnv = {
    ...startZkl.commandLine([]).options.env,
    NODE: process.execPath,
    ZKL_ENDPOINTS: endpoint,
  };
  const shell = (line: string): Promise<{ code: unknown; text: string }> =>
    new Promise((resolve) => {
      execFile('sh', ['-c', INSTALLED + line], { cwd: directory, env }, (error, stdout, stderr) =>
        resolve({ code: error === null ? 0 : error.code, text: stdout + stderr }),
      );
    });
  const page = await readFile(new URL('../../docs/import-export.md', import.meta.url), 'utf8');
  const blocks = [...page.matchAll(/^```(\w+)\n(.*?)^```/gms)];
  expect(blocks.length).toBeGreaterThan(10);
  let printed = '';
  for (const [, language, block = ''] of blocks) {
    // Any other block shows the output of the command before it.
    if (language !== 'sh') expect(printed).toContain(block);
    for (const line of language === 'sh' ? block.trim().split('\n') : []) {
      const [, variable, command = line] = /^(\w+)=\$\((.*)\)$/.exec(line) ?? [];
      const [, code = '0', words = ''] = /# (?:prints|exits with (\d)): (.*)$/.exec(line) ?? [];
      const result = await shell(command);
      expect(result, line).toEqual({ code: Number(code), text: expect.stringContaining(words) as unknown });
      if (variable !== undefined) env[variable] = result.text.trim();
      printed = result.text;
    }
  }
});
