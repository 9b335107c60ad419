import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Reporter, TestModule } from 'vitest/node';

/** Vitest's workers inherit this environment variable. */
const DIRECTORY = 'TEST_PROGRESS_DIRECTORY';

/** The file in which `progress.ts` records what a test file is running. */
export function progressFileOf(testPath: string): string {
  return join(process.env[DIRECTORY]!, createHash('sha256').update(testPath).digest('hex'));
}

/** Names each test or hook that runs for long. It fails none, because the machine may be slow. */
export class Watchdog implements Reporter {
  readonly #afterMs: number;
  readonly #timers = new Map<string, NodeJS.Timeout>();

  constructor(afterMs: number) {
    this.#afterMs = afterMs;
    const directory = mkdtempSync(join(tmpdir(), 'zkl-progress-'));
    process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
    process.env[DIRECTORY] = directory;
  }

  onTestModuleQueued({ moduleId, relativeModuleId }: TestModule): void {
    const path = progressFileOf(moduleId);
    let reportedMs = 0;
    const check = (): void => {
      const startedMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? reportedMs;
      if (startedMs === reportedMs || Date.now() - startedMs < this.#afterMs) return;
      reportedMs = startedMs;
      const [activity] = readFileSync(path, 'utf8').split('\0');
      console.log(`Still running after ${this.#afterMs / 1_000} s: ${relativeModuleId} > ${activity}`);
    };
    this.#timers.set(moduleId, setInterval(check, this.#afterMs / 30).unref());
  }

  onTestModuleEnd({ moduleId }: TestModule): void {
    clearInterval(this.#timers.get(moduleId));
  }

  /** Watch mode runs the files again, also after a cancelled run. */
  onTestRunEnd(): void {
    for (const [moduleId, timer] of this.#timers) {
      clearInterval(timer);
      rmSync(progressFileOf(moduleId), { force: true });
    }
    this.#timers.clear();
  }
}
