/** Makes strict TypeScript projects of the applications' files. */
import ts from 'typescript';
import type { Files } from './sources.ts';

export const TYPESCRIPT = { '@types/node': '26.6.13', typescript: '6.0.3' };
export const TYPE_CHECK = ['../node_modules/typescript/bin/tsc'];

const CHECKS = {
  strict: true,
  noEmit: true,
  rewriteRelativeImportExtensions: true,
  isolatedModules: true,
  skipLibCheck: true,
  target: 'es2025',
  types: ['node'],
};
const DECORATORS = { experimentalDecorators: true, emitDecoratorMetadata: true };

/** A project whose framework compiles the sources. */
export function bundledProject(sources: Files): Files {
  const compilerOptions = { ...CHECKS, module: 'esnext', moduleResolution: 'bundler', jsx: 'react-jsx' };
  return {
    ...sources,
    'tsconfig.base.json': JSON.stringify({ compilerOptions }),
    // Next.js rewrites a configuration unless it extends another, and each save would undo that.
    'tsconfig.json': JSON.stringify({ extends: './tsconfig.base.json' }),
  };
}

/** A project that Node.js runs, with the files that `tsc --watch` would write to `dist`. */
export function compiledProject(type: 'module' | 'commonjs', sources: Files): Files {
  const module = type === 'module' ? ts.ModuleKind.ES2022 : ts.ModuleKind.CommonJS;
  const options = { ...DECORATORS, module, target: ts.ScriptTarget.ES2025, rewriteRelativeImportExtensions: true };
  const outputs = Object.entries(sources)
    .filter(([name]) => name.endsWith('.ts'))
    .map(([name, text]) => [`dist/${name.replace(/\.ts$/, '.js')}`, ts.transpile(text, options)] as const);
  return {
    ...sources,
    'package.json': JSON.stringify({ private: true, type }),
    'tsconfig.json': JSON.stringify({ compilerOptions: { ...CHECKS, ...DECORATORS, module: 'nodenext' } }),
    ...Object.fromEntries(outputs),
  };
}
