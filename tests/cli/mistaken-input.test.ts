/** Input that a command could misread or ignore in silence. */
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Client } from '@zkl/client-sdk';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import { startCluster } from '../support/cluster.js';
import { startZkl, zkl } from './run-zkl.js';

const cleanup = new Cleanup();
let [cwd, endpoints] = ['', ''];
let client: Client;
beforeAll(async () => {
  const cluster = await startCluster(cleanup, 1);
  [client, endpoints] = [cluster.client(), cluster.endpoints.join()];
  cwd = await temporaryDirectory(cleanup);
  await writeFile(join(cwd, 'lines'), 'a\nb\n');
  await client.put('/flag', 'first');
});
afterAll(() => cleanup[Symbol.asyncDispose]());

test('no flag takes a zxid after the last write for a moment', async () => {
  const lines = [
    'watch /flag --from 9:30',
    'watch /flag --from 9:30 -- node -v',
    'get /flag --at 9:30 --consistency local',
    'set /flag --from-zxid 0x90000001e',
    `history /flag --since ${(400_000n << 32n) + 5n}`,
    'export /flag --at 9:9',
    'undo /flag --at 9:9',
  ];
  const { stdout } = await zkl(['--json', '--endpoints', endpoints], { stdin: `${lines.join('\n')}\njobs\n` });
  expect(stdout.match(/is after the last write/g)).toHaveLength(lines.length);
  expect(stdout).not.toContain('watch /flag');
});

describe.skipIf(process.platform !== 'linux')('standard input', () => {
  const program = () => startZkl.commandLine(['--endpoints', endpoints]);
  /** The standard input of the shell itself stays open and idle, as under ssh or a CI runner. */
  function sh(script: string): Promise<{ stdout: string; stderr: string }> {
    const { command, args, options } = program();
    const define = `Z="${[command, ...args].join(' ')}"`;
    return promisify(execFile)('sh', ['-c', `${define}; ${script}`], { cwd, env: options.env });
  }

  test.for([
    ['$Z create /file < lines', 'so the data is null'],
    ['cat lines | $Z create -s /pipe- --json', 'so the data is null'],
    ['cat lines | { $Z create /shared; :; }', 'so the data is null'],
    ['cat lines | $Z put /flag x', 'not read by this `put`. To read it, pass --from-file -'],
    ['$Z watch /flag --count 1 --from 0:0 -- cat < lines', 'not read by this `watch`'],
  ])('is reported as unread in `%s`', { tags: 'slow' }, async ([script, note]) => {
    const { stdout, stderr } = await sh(script!);
    expect(stderr).toContain(note);
    expect(stdout).not.toContain('note');
  });

  test.for([
    'while read name; do $Z create /loop-$name >/dev/null; echo $name; done < lines',
    'cat lines | while read name; do $Z get /flag >/dev/null; echo $name; done',
    'cat lines | while read name; do $Z create /json-$name --json >/dev/null; echo $name; done',
    // The parent of zkl is wc, which does not have the loop's input.
    `cat lines | Z="$Z" bash -c 'while read name; do wc < <($Z get /flag) >/dev/null; echo $name; done'`,
    'cat lines | $Z lock /lock --quiet -- cat',
    'ln -s /dev/stdin link; cat lines | $Z put /link --from-file link >/dev/null; $Z get /link --raw',
  ])('stays whole, without a note, in `%s`', { tags: 'slow' }, async (script) => {
    expect(await sh(script)).toEqual({ stdout: 'a\nb\n', stderr: '' });
  });

  test('that holds the configuration of a server stays whole', { tags: 'slow' }, async () => {
    const script = `echo 'port: x' | ZKL_CONFIG=/dev/stdin "${process.execPath}" "$ZKL_SERVER_PROGRAM" || true`;
    expect((await sh(script)).stderr).toMatch(/^zkl-server: CONFIGURATION: port = "x"/);
  });

  test.for([
    ['is reported below a distant ancestor', `sh -c "cat lines | $Z get /flag; :"; :`, /is not read/],
    ['may be shared with a near ancestor', 'cat lines | $Z get /flag; :', /^$/],
  ] as const)('%s that cannot be examined', async ([, script, stderr]) => {
    const ancestor = `for (let n = 0; n < 1100; n++) fs.openSync("lines");
      child_process.execSync(process.argv[1], { stdio: "inherit" });`;
    expect((await sh(`export Z; "${process.execPath}" -e '${ancestor}' '${script}'`)).stderr).toMatch(stderr);
  });

  test('from child_process gets a note only if it has data', async () => {
    const { command, args, options } = program();
    for (const words of ['get /flag', 'create /empty'])
      expect((await promisify(execFile)(command, [...args, ...words.split(' ')], options)).stderr).toBe('');
    expect((await zkl(['--endpoints', endpoints, 'get', '/flag'], { stdin: 'a' })).stderr).toContain('is not read');
  });
});
