import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeBinary } from '../test-matrix/node-binary.ts';

/** Exit code 2 tells a process manager that a restart does not help. */
export function tryOldNode(app: string): void {
  const node = nodeBinary('24');
  for (const command of ['zkl', 'zkl-server']) {
    const program = programOf(app, command);
    const { status, stderr } = spawnSync(node, [program, '--version'], { encoding: 'utf8', timeout: 60_000 });
    if (status !== 2 || !/^zkl.* is Node\.js 24\..*too old: install Node\.js 26 or later\n$/.test(stderr))
      throw new Error(`${command} ended with ${status}, and said: ${stderr}`);
  }
}

/** The script of a command: a symbolic link, or on Windows the file that a `.cmd` file starts. */
function programOf(app: string, command: string): string {
  const directory = join(app, 'node_modules', '.bin');
  if (process.platform !== 'win32') return join(directory, command);
  const shim = readFileSync(join(directory, `${command}.cmd`), 'utf8');
  return join(directory, /"%dp0%\\([^"]+\.js)"/.exec(shim)![1]!);
}
