/**
 * Takes the place of the package `tsx`, with which release 0.14 starts its examples and tests.
 * Node.js runs TypeScript itself, but their imports name `.js` files that exist only as `.ts`.
 */
import { existsSync } from 'node:fs';
import { registerHooks } from 'node:module';

registerHooks({
  resolve(specifier, context, nextResolve) {
    const source = specifier.replace(/^(\..*\.m?)js$/, '$1ts');
    const exists = source !== specifier && existsSync(new URL(source, context.parentURL));
    return nextResolve(exists ? source : specifier, context);
  },
});
