/** Pastes hints into real shells, under each package manager that is installed. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { Client } from '@zkl/client-sdk';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';

/** The user's shell has neither the variables nor the PATH that npm has given to this test. */
const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(?:ZKL_|npm_|INIT_CWD|PSModule)/.test(name))),
  PATH: process.env['PATH']!.split(delimiter)
    .filter((directory) => !directory.endsWith('.bin'))
    .join(delimiter),
  POWERSHELL_TELEMETRY_OPTOUT: '1',
  POWERSHELL_UPDATECHECK: 'Off',
  YARN_ENABLE_TELEMETRY: '0',
  npm_config_update_notifier: 'false',
};
const has = (program: string): boolean => spawnSync('sh', ['-c', `command -v ${program}`], { env }).status === 0;

describe.skipIf(process.platform === 'win32')('a pasted hint', () => {
  const cleanup = new Cleanup();
  let [cwd, endpoints] = ['', ''];
  let client: Client;
  beforeAll(async () => {
    const cluster = await startCluster(cleanup, 1);
    [client, endpoints] = [cluster.client(), [...cluster.endpoints, ...cluster.endpoints].join()];
    cwd = await temporaryDirectory(cleanup);
    const scripts = { prod: `ZKL_ENDPOINTS=${endpoints} zkl` };
    await writeFile(join(cwd, 'package.json'), JSON.stringify({ private: true, scripts }));
    await mkdir(join(cwd, 'node_modules/.bin'), { recursive: true });
    const program = `#!/usr/bin/env node\nimport('${pathToFileURL(process.env['CLI_PROGRAM_UNDER_TEST']!).href}');`;
    await writeFile(join(cwd, 'node_modules/zkl.js'), program, { mode: 0o755 });
    await symlink('../zkl.js', join(cwd, 'node_modules/.bin/zkl'));
  });
  afterAll(() => cleanup[Symbol.asyncDispose]());

  async function run(shell: string, line: string, from = cwd): Promise<string> {
    const running = promisify(execFile)(shell, [...(shell === 'pwsh' ? ['-NoProfile'] : []), '-c', line], {
      cwd: from,
      env,
    });
    running.child.stdin!.end();
    const { stdout, stderr } = await running;
    return stdout + stderr;
  }

  /** Deletes a subtree below `top`, and restores it with the command that `history` prints. */
  async function undoByHint(shell: string, start: string, top: string, name: string, from = cwd): Promise<void> {
    await client.put(`${top}/${name}/a`, 'kept');
    const { zxid } = await client.deleteRecursive(`${top}/${name}`);
    const variable = shell === 'pwsh' ? `$env:ZKL_ENDPOINTS='${endpoints}';` : `ZKL_ENDPOINTS=${endpoints}`;
    const path = `${top}/${name}`;
    const quoted = shell === 'pwsh' ? path.replace(/['\u2019]/g, '$&$&') : path.replaceAll("'", "'\\''");
    const printed = await run(shell, `${start.includes('prod') ? '' : variable} ${start} history '${quoted}'`, from);
    const [, hint] = /`([^`]* undo .*)`/.exec(printed) ?? expect.fail(printed);
    // Without a terminal, `undo` cannot ask which change to take back.
    await run(shell, `${hint} --at ${zxid - 1n}`, from);
    expect((await client.get(`${path}/a`)).text()).toBe('kept');
  }

  test.for([
    './node_modules/.bin/zkl',
    'npx --no-install zkl',
    'npm run prod --',
    'pnpm zkl',
    'pnpm prod',
    'yarn zkl',
    'bun run zkl',
    'node node_modules/zkl.js',
    ...(process.allowedNodeEnvironmentFlags.has('--experimental-strip-types') ? ['node --run prod --'] : []),
  ])('reaches the cluster of an inline variable after `%s`', async (start, { skip }) => {
    const [program = ''] = start.split(' ');
    skip(!program.startsWith('.') && !has(program));
    await undoByHint('sh', start, `/${start.replace(/\W/g, '')}`, "it's $a");
  });

  test.for([
    'npm run prod --prefix % --',
    'npx --no-install --prefix % zkl',
    'pnpm -C % exec zkl',
    'yarn --cwd % zkl',
    'bun run --cwd % zkl',
  ])('finds zkl outside the project after `%s`', async (start, { skip }) => {
    skip(!has(start.split(' ')[0]!));
    await undoByHint(
      'sh',
      start.replace('%', cwd),
      `/${start.replace(/\W/g, '')}`,
      'a',
      await temporaryDirectory(cleanup),
    );
  });

  test.for([
    ['pwsh', './zkl.ps1 lock /l --', "./zkl.ps1 lock /l '--'"],
    ['yarn', 'yarn zkl lock /l --', 'yarn zkl -- lock /l --'],
  ])('gives a job its options, which %s has passed to zkl', async ([program = '', dropped, kept], { skip }) => {
    skip(!has(program));
    await writeFile(join(cwd, 'zkl.ps1'), '& node node_modules/zkl.js $args');
    const [shell, variable] =
      program === 'pwsh' ? [program, `$env:ZKL_ENDPOINTS='${endpoints}';`] : ['sh', `ZKL_ENDPOINTS=${endpoints}`];
    expect(await run(shell, `${variable} ${dropped} node --version; exit 0`)).toContain('no -- comes before it');
    expect(await run(shell, `${variable} ${kept} node -p 6+36`)).toMatch(/^42$/m);
  });

  test.skipIf(!has('pwsh')).for(["it's, a\\b", '$a "b" `c', "'$a\u2019\u201d\u200b"])(
    'keeps the name %j in PowerShell',
    (name) => undoByHint('pwsh', './node_modules/.bin/zkl', '/powershell', name),
  );
});
