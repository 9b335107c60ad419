import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

const execute = promisify(execFile);

/**
 * A typical user project. It type-checks the declarations of its dependencies, because
 * `skipLibCheck` is off by default.
 */
interface Project {
  readonly type: 'module' | 'commonjs';
  readonly compilerOptions: Readonly<Record<string, unknown>>;
  /** Selects the entry points that this kind of project can use. */
  readonly takes: (entry: string) => boolean;
}

/**
 * Entry points for zkl's own tests. They need vitest, or Connect's types, which need the DOM types.
 */
const INNER = /^@zkl\/(?:consensus|server)\/testing$/;
const FOR_BROWSERS = /^@zkl\/(?:protocol|client-sdk(?:\/(?!server|testing|node-cron|redlock|nestjs).*)?)$/;
const forBrowsers = (entry: string): boolean => FOR_BROWSERS.test(entry);

const PROJECTS: Readonly<Record<string, Project>> = {
  'an ES module, without the types of browsers': {
    type: 'module',
    compilerOptions: { module: 'nodenext', lib: ['es2022'], types: ['node'] },
    takes: () => true,
  },
  'CommonJS, without the types of browsers': {
    type: 'commonjs',
    compilerOptions: { module: 'nodenext', lib: ['es2022'], types: ['node'] },
    takes: () => true,
  },
  'a page, without the types of Node.js': {
    type: 'module',
    compilerOptions: {
      ...{ module: 'esnext', moduleResolution: 'bundler', customConditions: ['browser'] },
      ...{ lib: ['es2022', 'dom'], types: [] },
    },
    takes: forBrowsers,
  },
  'a page whose bundler does not say that it is one': {
    type: 'module',
    compilerOptions: { module: 'nodenext', lib: ['es2022', 'dom'], types: [] },
    takes: forBrowsers,
  },
};

/** Compiles an import of every entry point in each kind of project, inside the application. */
export async function checkTypes(app: string, all: readonly string[]): Promise<void> {
  const entries = all.filter((entry) => !INNER.test(entry));
  const problems: string[] = [];
  for (const [index, [what, project]] of Object.entries(PROJECTS).entries()) {
    const folder = join(app, `types-${index}`);
    mkdirSync(folder);
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ type: project.type }));
    const uses = entries.filter((entry) => project.takes(entry));
    const imports = uses.map((entry, at) => `import type * as entry${at} from '${entry}';`);
    const all = `export type All = [${uses.map((_, at) => `typeof entry${at}`).join(', ')}];`;
    writeFileSync(join(folder, 'use.ts'), [...imports, all, ''].join('\n'));
    const compilerOptions = { target: 'es2022', strict: true, noEmit: true, ...project.compilerOptions };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['use.ts'] }));
    try {
      await execute(process.execPath, [resolve('node_modules/typescript/bin/tsc'), '-p', folder], { cwd: app });
    } catch (error) {
      problems.push(`${what}:\n${(error as { readonly stdout?: string }).stdout || String(error)}`);
    }
  }
  if (problems.length > 0) throw new Error(problems.join('\n'));
}
