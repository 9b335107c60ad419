/** Implements `SimulatedProcess.run`. */
import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { format, types } from 'node:util';
import { runInThisContext } from 'node:vm';
import { TestClusterError } from '../errors.ts';
import type { RunOptions } from './public-types.ts';
import { bundle, type External, type Host } from './bundle-entry-file.ts';
import { check } from './check-argument.ts';
import { captureOutput } from './capture-output.ts';
import { context, type ScheduledProcess } from './scheduler.ts';
import { addSourceMap } from './source-maps.ts';

type Program = (host: Host, ...globals: unknown[]) => Promise<void>;

const programs = new Map<string, Promise<Program>>();
/** Jest runs tests in a context with its own globals, and its `require` loads only CommonJS. */
const isSandboxed = runInThisContext('globalThis') !== globalThis;

async function compile(entry: string, replaced: string[], globals: string[]): Promise<Program> {
  const { code, map } = await bundle(entry, replaced);
  const head = `(__zkl, ${globals.join()}) => (async (__zklMain) => { 'use strict'; {`;
  // oxlint-disable-next-line no-eval -- Unlike node:vm, it uses the globals of Jest's sandbox.
  return (0, eval)(`${head}\n${code}\n}})()\n//# sourceURL=${addSourceMap(map, dirname(entry))}`) as Program;
}

function hostOf({ scheduler }: ScheduledProcess, entry: string, modules: Readonly<Record<string, unknown>>): Host {
  function load({ specifier, importer, file = specifier }: External): unknown {
    if (Object.hasOwn(modules, specifier)) return modules[specifier];
    try {
      // A package is loaded once, so what it starts must not belong to the process that came first.
      return context.run({}, (): unknown => createRequire(importer)(isSandboxed ? specifier : file));
    } catch (cause) {
      const message = `cannot load ${specifier}. Import it in the test, and pass it in modules of p.run(). ${String(cause)}`;
      scheduler.fail(new TestClusterError('WRONG_STATE', message, { cause }));
      throw cause;
    }
  }
  return {
    load,
    loadDefault(external) {
      const loaded = load(external) as { default?: unknown; __esModule?: boolean };
      const isEsm =
        Object.hasOwn(modules, external.specifier) || types.isModuleNamespaceObject(loaded) || loaded.__esModule;
      return isEsm && 'default' in loaded ? loaded.default : loaded;
    },
    meta(url) {
      const filename = fileURLToPath(url);
      const resolve = (name: string): string =>
        (/^\.|:/.test(name) ? new URL(name, url) : pathToFileURL(createRequire(url).resolve(name))).href;
      return { url, filename, dirname: dirname(filename), main: filename === entry, resolve };
    },
  };
}

/** The output of hundreds of starts is only of use in the trace. */
function consoleOf(process: ScheduledProcess): object {
  const log = (...values: unknown[]): void => process.print(format(...values));
  return { ...console, log, debug: log, info: log, warn: log, error: log };
}

async function prepare(process: ScheduledProcess, file: string | URL, options: RunOptions) {
  const { modules = {}, globals: given = {}, ...unknown } = options;
  const areObjects = [modules, given, ...Object.values(modules)].every((each) => Object(each) === each);
  check(areObjects && Object.keys(unknown).length === 0, 'options', options, '{ modules: { name: exports }, globals }');
  const entry = realpathSync(String(file).startsWith('file:') ? fileURLToPath(String(file)) : file);
  const globals = { console: consoleOf(process), ...given };
  const inputs = [entry, Object.keys(modules), Object.keys(globals)] as const;
  for (const name of inputs[2]) check(/^[a-z_$][\w$]*$/i.test(name), 'a global', name, 'an identifier');
  const program = await programs.getOrInsertComputed(JSON.stringify(inputs), () => compile(...inputs));
  return { program, host: hostOf(process, entry, modules), globals };
}

export async function runEntryFile<T>(
  process: ScheduledProcess,
  file: string | URL,
  options: RunOptions = {},
): Promise<T> {
  const { scheduler } = process;
  const { program, host, globals } = await scheduler
    .outside({ what: `compiling ${String(file)}`, site: {} }, () => prepare(process, file, options))
    .catch((cause: unknown) => {
      // A restart would not help, so this fails the run even with `restartOnCrash`.
      const message = `cannot run ${String(file)}: ${(cause as Error).message}`;
      scheduler.fail(
        cause instanceof TestClusterError ? cause : new TestClusterError('BAD_ARGUMENTS', message, { cause }),
      );
      throw cause;
    });
  captureOutput(process);
  await program(host, ...Object.values(globals));
  return host.exports as T;
}
