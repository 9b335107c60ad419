/** Gets the mutants of source files from Stryker, and names them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { installOnDemand } from '../install-on-demand.ts';
import { hashOf, load, save } from './result-store.ts';

type Range = Record<'start' | 'end', { readonly line: number; readonly column: number }>;

export interface Instrumented {
  /** Calls the global function `isMutantOn` with the index of a mutant. */
  readonly code: string;
  readonly mutants: readonly { readonly location: Range; readonly replacement: string }[];
}

export interface Mutant {
  /** Stays the same when other lines of the file change. */
  readonly id: string;
  readonly path: string;
  readonly line: number;
  readonly lastLine: number;
  /** The original code and what it becomes, in one line. */
  readonly change: string;
}

const STRYKER = new URL('stryker/instrument.ts', import.meta.url);
const shorten = (code: string): string => code.replace(/\s+/g, ' ').slice(0, 100);

async function instrument(path: string, source: string): Promise<Instrumented> {
  installOnDemand('Stryker', join(import.meta.dirname, 'stryker'));
  const stryker = (await import(STRYKER.href)) as { instrument: typeof instrument };
  return stryker.instrument(path, source);
}

/** @param first - The number that the code passes to `isMutantOn` for its first mutant. */
export async function mutate(path: string, source: string, first = 0): Promise<{ code: string; mutants: Mutant[] }> {
  const name = `sources/${hashOf([source, readFileSync(STRYKER, 'utf8')])}`;
  const found = (load(name) as Instrumented | undefined) ?? save(name, await instrument(path, source));
  const lines = source.split('\n');
  const ids = new Set<string>();
  const mutants = found.mutants.map(({ location: { start, end }, replacement }) => {
    const text = [...lines.slice(start.line, end.line), lines[end.line]!.slice(0, end.column)].join('\n');
    const change = `${shorten(text.slice(start.column))}  ->  ${shorten(replacement)}`;
    let id = hashOf([path, lines[start.line]!.trim(), change]);
    while (ids.has(id)) id = hashOf(id);
    ids.add(id);
    return { id, path, line: start.line + 1, lastLine: end.line + 1, change };
  });
  return { code: found.code.replace(/(?<=isMutantOn\()\d+/g, (index) => String(first + Number(index))), mutants };
}
