/** Runs the unchanged source of a program, with its top-level `await`, as a simulated process. */
import { EventEmitter } from 'node:events';
import { readFileSync } from 'node:fs';
import { runInThisContext } from 'node:vm';
import * as sdk from '@zkl/client-sdk';
import * as lock from '@zkl/client-sdk/recipes/lock';
import * as queue from '@zkl/client-sdk/recipes/queue';
import type { SimulatedProcess } from '@zkl/testing/simulation';
import { transformSync } from 'esbuild';
import * as zod from 'zod';
import { blocksOf } from '../cli/follow-page.js';

export interface Surroundings {
  /** Receives what the program prints, or sends to its parent process. */
  readonly print: (line: string) => unknown;
  readonly argv?: readonly string[];
  readonly fetch?: (url: string, request: { headers: Record<string, string> }) => Promise<unknown>;
}

export type Program = (p: SimulatedProcess, surroundings: Surroundings) => Promise<void>;

export const readSource = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

/** The first code block of a page that contains `marker`. */
export const blockOf = (page: string, marker: string): string =>
  blocksOf(readSource(page)).find(({ text }) => text.includes(marker))!.text;

/** Turns a module into a function of its imports and globals. `result` is what that returns. */
export function compile(source: string, result = ''): (...values: unknown[]) => Promise<unknown> {
  const body = transformSync(source, { loader: 'ts', target: 'node20' })
    .code.replace(
      /^import \{([^}]*)\} from (".*");/gm,
      (_, names: string, from: string) => `const {${names.replaceAll(' as ', ': ')}} = load(${from});`,
    )
    .replace(/^export /gm, '');
  return runInThisContext(
    `async (load, process, console, fetch) => {${body}\nreturn ${result}}`,
  ) as () => Promise<void>;
}

export function loadProgram(source: string): Program {
  const main = compile(source);
  return async (p, { print, argv = [], fetch }) => {
    const cluster = { endpoints: [], [Symbol.asyncDispose]: () => Promise.resolve() };
    const own = { ...sdk, ...lock, ...queue, ...zod, createClient: () => p.client(), openCluster: () => cluster };
    const load = (name: string): object => (name.startsWith('node:') ? process.getBuiltinModule(name)! : own);
    // The parent process answers each message after a second.
    const send = (message: unknown): void => {
      print(typeof message === 'object' ? JSON.stringify(message) : `${message as string}`);
      setTimeout(() => events.emit('message'), 1_000);
    };
    const events = Object.assign(new EventEmitter(), { argv: ['', '', ...argv], env: {}, send, disconnect: () => 0 });
    p.signal.addEventListener('abort', () => events.emit('SIGTERM'));
    await main(load, events, { log: print, error: () => undefined }, fetch);
  };
}
