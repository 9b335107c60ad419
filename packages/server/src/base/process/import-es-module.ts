import { runInThisContext } from 'node:vm';

/**
 * Imports a dependency that exists only as an ES module. Without a flag, Jest cannot load one into
 * the context in which it runs a test, so there Node.js loads it into the main context.
 *
 * @param load - Imports it with a literal name, which bundlers can follow.
 * @param names - The polyfills that it needs in its context, and then its own name.
 */
export async function importEsModule<T>(load: () => Promise<T>, ...names: string[]): Promise<T> {
  try {
    return await load();
  } catch (error) {
    const main = runInThisContext('globalThis') as typeof globalThis;
    if (main === globalThis || typeof __filename !== 'string') throw error;
    const requireInMain = main.process.getBuiltinModule('node:module').createRequire(__filename);
    return names.map((name): unknown => requireInMain(name)).at(-1) as T;
  }
}
