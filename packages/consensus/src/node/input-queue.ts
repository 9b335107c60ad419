import type { Input } from '../core/core-io.ts';

type Installed = Extract<Input, { kind: 'snapshotInstalled' }>;

/**
 * The inputs since the core's last turn, in order of arrival. The exception is an installed
 * snapshot, which is delivered first, because messages that arrived during the installation may
 * build on it. If the process stalled and several snapshots were installed, only the last is
 * delivered, because it is the one on disk.
 */
export class InputQueue {
  #inputs: Input[] = [];
  #installed: readonly Installed[] = [];

  push(input: Input): void {
    if (input.kind === 'snapshotInstalled') this.#installed = [input];
    else this.#inputs.push(input);
  }

  get isEmpty(): boolean {
    return this.#inputs.length === 0 && this.#installed.length === 0;
  }

  /** Removes and returns all queued inputs. */
  take(): readonly Input[] {
    const inputs = this.#installed.length === 0 ? this.#inputs : [...this.#installed, ...this.#inputs];
    this.#inputs = [];
    this.#installed = [];
    return inputs;
  }
}
