/** Makes Node.js behave as another system would, until the end of the test. */
import fsp from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { onTestFinished } from 'vitest';

export function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

/** Replaces a property of a built-in module. Unlike a module mock, this needs no new process. */
export function replace<T extends object>(target: T, name: keyof T, value: unknown): void {
  const original = target[name];
  const set = (to: unknown): void => {
    Object.defineProperty(target, name, { value: to, configurable: true });
    syncBuiltinESMExports();
  };
  set(value);
  onTestFinished(() => set(original));
}

/** Fails the next call of a file system function whose path starts with `prefix`. */
export function failOnce(
  name: 'access' | 'chmod' | 'mkdir' | 'rename' | 'writeFile',
  prefix: string,
  code: string,
): void {
  const original = fsp[name] as (...values: unknown[]) => Promise<unknown>;
  let hasFailed = false;
  replace(fsp, name, (path: unknown, ...rest: unknown[]) => {
    if (hasFailed || !String(path).startsWith(prefix)) return original(path, ...rest);
    hasFailed = true;
    return Promise.reject(systemError(code));
  });
}
