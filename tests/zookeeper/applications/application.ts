// Runs the applications that `.ci/install-programs release` unpacks from Debian's packages.
import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chown } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { temporaryDirectory, type Cleanup } from '../../support/cleanup.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

/** The directory into which the third-party applications under test are unpacked. */
export const APPLICATIONS = '/opt/zkl-test-applications';
export const hasApplications = existsSync(APPLICATIONS);

/** PostgreSQL refuses to run as root, so root runs the applications as `nobody`. */
const USER = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;
const POLL_MS = 250;
const REPORTED_CHARACTERS = 4_000;

/** A temporary directory that an application can write to. */
export async function applicationDirectory(cleanup: Cleanup): Promise<string> {
  const directory = await temporaryDirectory(cleanup);
  if (USER !== undefined) await chown(directory, USER.uid, USER.gid);
  return directory;
}

/** A process of an unprivileged user, with its captured output. `cleanup` kills it. */
export class Application {
  output = '';
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor(cleanup: Cleanup, directory: string, [program, ...args]: string[], environment: NodeJS.ProcessEnv = {}) {
    const env = { PATH: '/usr/bin:/bin', HOME: directory, LC_ALL: 'C.UTF-8', ...environment };
    const child = spawn(program!, args, { ...USER, cwd: directory, env, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (this.output += String(text)));
    child.on('error', (error) => (this.output += String(error)));
    this.#child = child;
    this.#exited = new Promise((resolve) => child.once('exit', resolve).once('error', resolve));
    cleanup.add(() => this.kill());
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }

  /**
   * Like `until`, for a condition that is costly or throws while the application is not ready. A
   * timeout reports the last error and the end of the application's output.
   */
  async until<T>(what: string, condition: () => Promise<T | false | undefined>): Promise<T> {
    let cause: unknown;
    const poll = async (): Promise<T | false | undefined> => {
      const value = await condition().catch((error: unknown) => void (cause = error));
      if (value === false || value === undefined) await delay(POLL_MS);
      return value;
    };
    return until(what, poll, 2 * PATIENCE_MS).catch(() => {
      const output = this.output.slice(-REPORTED_CHARACTERS);
      throw new Error(`timed out waiting for ${what}. The application wrote:\n${output}`, { cause });
    });
  }
}
