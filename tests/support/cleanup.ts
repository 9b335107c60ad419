import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { drainOf } from '@zkl/client-sdk/internal';
import { ZklClient } from '../../packages/client-sdk/src/client/zkl-client.js';

/** Lets a client close without waiting for the handles that a test still holds. */
export function abandonHandles(resource: object): void {
  // The client of an earlier release has another class, and does not wait.
  if (resource instanceof ZklClient) drainOf(resource).abandonHandles();
}

/** Releases what a test has created (servers, directories, clients), in reverse order. */
export class Cleanup implements AsyncDisposable {
  readonly #steps: (() => unknown)[] = [];

  add(step: () => unknown): void {
    this.#steps.push(step);
  }

  /** Registers a resource for disposal, and returns it. */
  use<T extends AsyncDisposable>(resource: T): T {
    this.add(() => {
      abandonHandles(resource);
      return resource[Symbol.asyncDispose]();
    });
    return resource;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const step = this.#steps.pop();
    if (step === undefined) return;
    try {
      await step();
    } finally {
      // A step that fails must not leave the servers of an earlier one running.
      await this[Symbol.asyncDispose]();
    }
  }
}

export async function temporaryDirectory(cleanup: Cleanup): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'zkl-test-'));
  cleanup.add(() => rm(directory, { recursive: true, force: true }));
  return directory;
}
