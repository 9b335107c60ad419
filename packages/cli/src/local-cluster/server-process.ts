import { open } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import { renameFile } from '../base/rename-file.ts';
import { SERVER_NODE_FLAGS } from '@zkl/server/internal/command-line';
import { ClusterError } from './errors.ts';
import { sizeOf } from './startup-errors.ts';
import type { ProcessEnd } from './process/exit-status.ts';
import { isRunning, signalProcess, spawnIdentified, type ProcessIdentity } from './process/process-identity.ts';
import { findServerProgram } from './process/find-server-program.ts';
import { isUnmetInTime, waitUntil } from './wait-until.ts';

/** A log file larger than this is renamed to `<name>.1` the next time its server starts. */
const LOG_BYTES_MAX = 16 * 1024 * 1024;

/** How long to wait for the `exit` event after a process has disappeared. */
const END_KNOWN_WITHIN_MS = 2_000;

/** A server that was just started. */
export interface SpawnedServer {
  readonly identity: ProcessIdentity;
  /**
   * Resolves with the exit status, shortly after the process exits. It does not keep the current
   * process alive.
   */
  readonly ended: Promise<ProcessEnd>;
}

/** What a server is started with. */
export interface SpawnOptions {
  readonly args: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** Absolute; both output streams are appended to it. */
  readonly logFile: string;
  /** A JavaScript file to run in place of the installed `zkl-server`. */
  readonly program?: string | undefined;
}

/**
 * Starts a server as a detached process. It outlives the current process, and does not receive this
 * terminal's Ctrl-C.
 *
 * @throws ClusterError SERVER_EXITED if it exited before its start time could be read.
 */
export async function spawnServer(options: SpawnOptions): Promise<SpawnedServer> {
  await setLargeLogAside(options.logFile);
  await using log = await open(options.logFile, 'a', 0o600);
  const program = options.program === undefined ? findServerProgram() : [options.program];
  const { child, identity: identified } = spawnIdentified(process.execPath, [...program, ...options.args], log.fd, {
    detached: true,
    windowsHide: true,
    // The user's flags come last, so that they take precedence.
    env: {
      ...options.environment,
      NODE_OPTIONS: `${SERVER_NODE_FLAGS.join(' ')} ${options.environment.NODE_OPTIONS ?? ''}`,
    },
  });
  const ended = new Promise<ProcessEnd>((resolve) => {
    child.once('exit', (code, signal) => resolve({ code, signal }));
  });
  const identity = await identified;
  child.unref();
  if (!identity)
    throw new ClusterError('SERVER_EXITED', 'the server exited immediately', `Its output is in ${options.logFile}.`);
  return { identity, ended };
}

/**
 * The exit status of a server. Code and signal are both null if another process started the server,
 * or if the `exit` event does not arrive in time.
 */
export async function endOf(spawned: SpawnedServer | undefined): Promise<ProcessEnd> {
  const unknown: ProcessEnd = { code: null, signal: null };
  if (!spawned) return unknown;
  const giveUp = new AbortController();
  try {
    const late = setTimeout(END_KNOWN_WITHIN_MS, unknown, { signal: giveUp.signal });
    return await Promise.race([spawned.ended, late.catch(() => unknown)]);
  } finally {
    giveUp.abort();
  }
}

/**
 * Waits until the process is gone.
 *
 * @throws ClusterError DEADLINE_EXCEEDED when it still runs after `timeoutMs`.
 */
export async function waitUntilGone(identity: ProcessIdentity, what: string, timeoutMs: number): Promise<void> {
  const gone = async (): Promise<true | undefined> => ((await isRunning(identity)) ? undefined : true);
  await waitUntil(gone, { what: `${what} (pid ${identity.pid}) to exit`, timeoutMs, intervalMs: 5 });
}

/**
 * Sends SIGTERM, then SIGKILL if the process is still running after `graceMs`. Resolves once it has
 * exited.
 */
export async function endProcess(identity: ProcessIdentity, what: string, graceMs: number): Promise<void> {
  if (graceMs > 0 && (await signalProcess(identity, 'SIGTERM'))) {
    try {
      return await waitUntilGone(identity, what, graceMs);
    } catch (error) {
      if (!isUnmetInTime(error)) throw error;
    }
  }
  await signalProcess(identity, 'SIGKILL');
  await waitUntilGone(identity, what, 10_000);
}

/**
 * The offset in the log file at which the next server run will start writing: the current size, or
 * 0 if the file is large enough to be rotated first.
 */
export async function nextLogStart(path: string): Promise<number> {
  const size = await sizeOf(path);
  return size > LOG_BYTES_MAX ? 0 : size;
}

async function setLargeLogAside(path: string): Promise<void> {
  if ((await sizeOf(path)) > LOG_BYTES_MAX) await renameFile(path, `${path}.1`);
}
