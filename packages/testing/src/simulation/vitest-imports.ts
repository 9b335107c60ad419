/**
 * Stops virtual time while vitest serves an `import()`. Its worker requests the module in a message
 * to the main process, which no async hook reports. `vi.dynamicImportSettled()` cannot be used: it
 * also waits for a top-level `await`, which may need virtual time to pass.
 */
import { MessagePort } from 'node:worker_threads';
import { running } from './scheduler.ts';
import { siteOf } from './trace.ts';
import { wrap } from './wrap-builtins.ts';

/** The calls of Vite that load a module. Other messages, such as logs, may get no response. */
const LOADS_MODULE = /\b(fetchModule|resolveId) .*node_modules.vite/;

/** A request creates the promise of its response just before it is sent, so it is among these. */
const latestPromises: unknown[] = [undefined, undefined, undefined];
let next = 0;

/** Called for each promise that a simulated process creates. */
export function onPromise(promise: object): void {
  latestPromises[(next = (next + 1) % latestPromises.length)] = promise;
}

export const isLoadingModule = (): boolean => LOADS_MODULE.test(siteOf(isLoadingModule, 20).stack ?? '');

function onMessageSent(): void {
  const owner = running();
  if (owner !== undefined && isLoadingModule()) {
    const promises = [...latestPromises];
    void owner.scheduler.outside({ what: 'import()', site: {} }, () => Promise.allSettled(promises));
  }
}

export function installRunnerImports(): void {
  if (process.env['VITEST'] === undefined) return;
  wrap(MessagePort.prototype, ['postMessage'], (_, real, values) => (onMessageSent(), real(...values)));
  if (process.send === undefined) return;
  // Vitest keeps the original `process.send`, which reads this property for each message.
  let { connected } = process;
  Object.defineProperty(process, 'connected', {
    get: () => (onMessageSent(), connected),
    set(value: boolean) {
      connected = value;
    },
  });
}
