/**
 * Runs programs by name on every system. On Windows, npm and the commands of packages are `.cmd`
 * files, which `node:child_process` does not find, and whose arguments need the quoting of cmd.exe.
 */
import type { SpawnOptions, SpawnSyncOptions } from 'node:child_process';
import { once } from 'node:events';
import { spawn, sync } from 'cross-spawn';

interface RunOptions extends SpawnOptions {
  /** Receives the standard error as it arrives, if that is a pipe. */
  readonly onStderr?: (text: string) => void;
}

/** Resolves with the standard output. Rejects with all output unless the exit code is 0. */
export async function runProgram(name: string, args: readonly string[], options: RunOptions = {}): Promise<string> {
  const child = spawn(name, args, { stdio: ['ignore', 'pipe', 'pipe'], ...options });
  let [stdout, stderr] = ['', ''];
  child.stdout?.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  child.stderr?.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  if (options.onStderr) child.stderr?.on('data', options.onStderr);
  const [code, signal] = (await once(child, 'close')) as [number | null, string | null];
  if (code !== 0) throw failure([name, ...args], code ?? signal, stdout + stderr);
  return stdout;
}

/** Like {@link runProgram}, but blocks. */
export function runProgramSync(name: string, args: readonly string[], options: SpawnSyncOptions = {}): string {
  const { error, status, signal, output } = sync(name, args, { ...options, encoding: 'utf8', maxBuffer: Infinity });
  if (error) throw error;
  if (status !== 0) throw failure([name, ...args], status ?? signal, output.join(''));
  return output[1] ?? '';
}

function failure(words: readonly string[], end: number | string | null, output: string): Error {
  return new Error(`${words.join(' ')} ended with ${end}\n${output}`);
}
