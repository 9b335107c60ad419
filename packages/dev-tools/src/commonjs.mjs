import { rollup } from 'rollup';

const BUILTIN_NAMESPACE = /^import \* as (\w+) from ("node:[\w/]+");$/gm;

/**
 * Converts one bundled ES module to CommonJS, and changes nothing but its imports and exports.
 *
 * The other converters at hand do more. Sucrase, which tsup uses, turns each `?.` into closures,
 * and overwrites the export `x` at an assignment to `this.#x`. esbuild exports getters.
 *
 * @param {string} code
 * @param {object} options
 * @param {boolean} [options.keepsBuiltinsLive] - By default, `import * as fs` copies the module
 *   when it is loaded, and so ignores later spies and instrumentation.
 * @returns {Promise<string>}
 */
export async function toCommonJs(code, { keepsBuiltinsLive = false } = {}) {
  const load = () => (keepsBuiltinsLive ? code.replace(BUILTIN_NAMESPACE, 'var $1 = require($2);') : code);
  const bundle = await rollup({
    input: 'chunk',
    plugins: [{ name: 'one chunk', resolveId: (id, _, { isEntry }) => ({ id, external: !isEntry }), load }],
    treeshake: false,
    logLevel: 'silent',
  });
  const { output } = await bundle.generate({
    format: 'cjs',
    exports: 'named',
    esModule: true,
    interop: 'auto',
    // Live bindings are getters, which `jest.spyOn` cannot replace and which slow down each call.
    externalLiveBindings: false,
    // Jest needs a flag for `import()`, so it becomes a deferred `require`.
    dynamicImportInCjs: false,
  });
  return output[0].code;
}
