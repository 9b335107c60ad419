import fs, { type FileHandle } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';

const HANDLE_CALLS = ['appendFile', 'truncate', 'sync', 'datasync', 'close'] as const;
type CallName = (typeof HANDLE_CALLS)[number] | 'writeFile' | 'rename' | 'rm';
type Call = `${CallName} ${'file' | 'directory'}`;

/**
 * Records the calls of `node:fs/promises` that change or sync the files in a directory, and injects
 * errors. Their order decides what a power loss leaves, which the resulting files do not show.
 */
export class FileTrace implements Disposable {
  /** The finished calls except `close`. `overlap` marks one that began before another ended. */
  readonly calls: (Call | 'overlap')[] = [];
  /** The number of handles that have not been closed. */
  openHandles = 0;
  readonly #directory: string;
  readonly #originals = { open: fs.open, writeFile: fs.writeFile, rename: fs.rename, rm: fs.rm };
  readonly #failures = new Map<Call, string>();
  #running = 0;

  constructor(directory: string) {
    this.#directory = directory;
    for (const name of ['writeFile', 'rename', 'rm'] as const) {
      const original = fs[name] as (...values: unknown[]) => Promise<void>;
      fs[name] = (path: unknown, ...rest: unknown[]) => this.#record(name, path, () => original(path, ...rest));
    }
    fs.open = async (path, ...rest) => this.#watch(await this.#originals.open(path, ...rest), path);
    syncBuiltinESMExports();
  }

  /** Makes the next such call fail with a system error, such as `EIO`. */
  failOnce(call: Call, code: string): void {
    this.#failures.set(call, code);
  }

  [Symbol.dispose](): void {
    Object.assign(fs, this.#originals);
    syncBuiltinESMExports();
  }

  #watch(handle: FileHandle, path: unknown): FileHandle {
    if (!String(path).startsWith(this.#directory)) return handle;
    this.openHandles += 1;
    for (const name of HANDLE_CALLS) {
      const original = handle[name].bind(handle) as (...values: unknown[]) => Promise<void>;
      handle[name] = async (...values: unknown[]) => {
        const isClosing = name === 'close' && handle.fd !== -1;
        await this.#record(name, path, () => original(...values));
        if (isClosing) this.openHandles -= 1;
      };
    }
    return handle;
  }

  async #record(name: CallName, path: unknown, run: () => Promise<void>): Promise<void> {
    if (!String(path).startsWith(this.#directory)) return run();
    const call: Call = `${name} ${path === this.#directory ? 'directory' : 'file'}`;
    const code = this.#failures.get(call);
    if (this.#failures.delete(call)) throw Object.assign(new Error(`${code}: ${call}`), { code, syscall: name });
    if (this.#running++ > 0) this.calls.push('overlap');
    await run().finally(() => this.#running--);
    if (name !== 'close') this.calls.push(call);
  }
}
