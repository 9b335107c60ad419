import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Drain } from '@zkl/client-sdk/internal';

/** The registered symbol finds a client of any build, which `instanceof` would not. */
const INTERNALS = Symbol.for('zkl.internals');

interface Resource {
  readonly [INTERNALS]?: { readonly session?: unknown; readonly drain?: Partial<Drain> };
}

/** Lets a client close without waiting for the handles that a test still holds. */
export function abandonHandles(resource: object): void {
  const internals = (resource as Resource)[INTERNALS];
  // A session shares its client's drain. The client of an earlier release does not wait.
  if (internals?.session === undefined) internals?.drain?.abandonHandles?.();
}

/**
 * Releases what a test has created (servers, directories, clients), in reverse order. Unlike an
 * `AsyncDisposableStack`, it takes new steps after a disposal, so `afterEach` can share one.
 */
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
  return cleanup.use(await mkdtempDisposable(join(tmpdir(), 'zkl-test-'))).path;
}
