import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { spawn as spawnScript } from 'cross-spawn';

/**
 * Starts a program by name, directly if possible. On Windows, a script such as `npm.cmd` is not
 * executable, so it runs through cmd.exe with its arguments quoted.
 */
export function spawnProgram(name: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  if (process.platform !== 'win32') return spawn(name, args, options);
  try {
    const child = spawn(name, args, options);
    if (child.pid !== undefined) return child;
    child.on('error', () => undefined);
  } catch {
    // Node.js throws if the name is that of a script. Other errors occur again below.
  }
  return spawnScript(name, args, options);
}
