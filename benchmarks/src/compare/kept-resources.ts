import type { SystemName } from './systems/system.ts';

/** Holds one resource per system from turn to turn, because it takes long to prepare. */
export class KeptResources<T extends AsyncDisposable> implements AsyncDisposable {
  readonly #resources = new Map<SystemName, T>();

  /** If `body` fails, the resource may be broken, so the next turn gets a new one. */
  async use(
    system: SystemName,
    start: () => Promise<T>,
    body: (resource: T, isNew: boolean) => Promise<void>,
  ): Promise<void> {
    const existing = this.#resources.get(system);
    const resource = existing ?? (await start());
    this.#resources.set(system, resource);
    try {
      await body(resource, existing === undefined);
    } catch (error) {
      this.#resources.delete(system);
      await resource[Symbol.asyncDispose]();
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const resource of this.#resources.values()) await resource[Symbol.asyncDispose]();
  }
}
