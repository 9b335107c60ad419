import { rollup } from 'rollup';

/**
 * Converts one bundled ES module to CommonJS, and changes nothing but its imports and exports.
 *
 * The other converters at hand do more. Sucrase, which tsup uses, turns each `?.` into closures,
 * and overwrites the export `x` at an assignment to `this.#x`. esbuild exports getters.
 *
 * @param {string} code
 * @param {{ keepsDynamicImport?: boolean }} options - By default, `import()` becomes a deferred
 *   `require`.
 * @returns {Promise<string>}
 */
export async function toCommonJs(code, { keepsDynamicImport = false } = {}) {
  const bundle = await rollup({
    input: 'chunk',
    plugins: [{ name: 'one chunk', resolveId: (id, _, { isEntry }) => ({ id, external: !isEntry }), load: () => code }],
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
    dynamicImportInCjs: keepsDynamicImport,
  });
  return output[0].code;
}
