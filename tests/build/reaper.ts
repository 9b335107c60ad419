import { spawn, type ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { chmodSync, mkdtempSync } from 'node:fs';
import { mkdir, mkdtemp } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const REAPER_PROGRAM = fileURLToPath(new URL('reaper-process.mjs', import.meta.url));

type ReaperMessage = { readonly started: number } | { readonly exited: number } | { readonly directory: string };

let reaperInput: Socket | undefined;

/**
 * Ensures that the child processes and temporary directories of this process do not outlive it.
 * Signal handlers cannot do that for SIGKILL, so a separate process cleans up when its pipe from
 * this one closes. Covers every child started from now on, everything created in `os.tmpdir()`, and
 * the directories of {@link makeBuildDirectory}.
 */
export function startReaper(): void {
  // Start the reaper detached, so that Ctrl-C does not kill it too.
  const reaper = spawn(process.execPath, [REAPER_PROGRAM], { detached: true, stdio: ['pipe', 'ignore', 'inherit'] });
  reaper.unref();
  reaperInput = (reaper.stdin as Socket).unref();
  subscribe('child_process', (message) => {
    const child = (message as { readonly process: ChildProcess }).process;
    child.once('spawn', () => {
      const pid = child.pid as number;
      send({ started: pid });
      // The system may reuse the id for a process that must not be killed.
      child.once('exit', () => send({ exited: pid }));
    });
  });
  const directory = mkdtempSync(join(tmpdir(), 'zkl-bench-'));
  send({ directory });
  // Postgres runs as another user, and must reach its data directory.
  chmodSync(directory, 0o711);
  process.env['TMPDIR'] = directory;
}

/**
 * Creates a directory for a bundle. It is inside the package, so that the bundle finds the
 * package's dependencies, but hidden from linters and tests.
 */
export async function makeBuildDirectory(packageDirectory: string, prefix: string): Promise<string> {
  const cache = join(packageDirectory, 'node_modules', '.cache');
  await mkdir(cache, { recursive: true });
  const directory = await mkdtemp(join(cache, prefix));
  send({ directory });
  return directory;
}

function send(message: ReaperMessage): void {
  reaperInput?.write(`${JSON.stringify(message)}\n`);
}
