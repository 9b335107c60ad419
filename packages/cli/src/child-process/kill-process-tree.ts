import { spawnSync } from 'node:child_process';
import { win32 } from 'node:path';

/**
 * Kills a running process and its descendants on Windows, which has neither signals nor process
 * groups. This is synchronous because it also runs in an `exit` handler.
 *
 * @returns false if there is no permission to kill the process.
 */
export function killProcessTree(pid: number): boolean {
  // The full path, because Windows would look in the current directory first.
  const taskkill = win32.join(process.env['SystemRoot'] ?? 'C:\\Windows', 'System32', 'taskkill.exe');
  spawnSync(taskkill, ['/f', '/t', '/pid', String(pid)], { stdio: 'ignore', windowsHide: true });
  // taskkill may be unavailable, and its exit code does not say what failed.
  return send(pid, 'SIGKILL');
}

/** Returns false if the signal is not permitted. A process that has just exited is no failure. */
export function send(pid: number, name: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, name);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EPERM';
  }
}
