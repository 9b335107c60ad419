/** Measures which mutants each test reaches, and keeps the result for later runs. */
import { existsSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import type { Mutant } from './mutants.js';
import { hashOf, load, save } from './store.js';
import type { PassedTest } from './test-worker.js';
import type { Candidate, Worker } from './trial.js';

interface Measurement {
  readonly version: string;
  /** Each test names the saved list of mutants to which its numbers refer. */
  readonly tests: readonly (PassedTest & { readonly list: string })[];
}

const TIMEOUT_MS = 60_000;
const measurementOf = (file: string) => load(`coverage/${file}`) as Measurement | undefined;

/** Changes with a test file, and in `tests/` with the tables that it imports from its directory. */
function versionOf(file: string): string {
  const texts = new Map([[file, readFileSync(file, 'utf8')]]);
  for (const [path, text] of file.startsWith('tests/') ? texts : []) {
    for (const [, name] of text.matchAll(/from '\.\/(.+)\.js'/g)) {
      const imported = posix.join(path, `../${name}.ts`);
      if (existsSync(imported)) texts.set(imported, readFileSync(imported, 'utf8'));
    }
  }
  return hashOf([...texts]);
}

export class Coverage {
  readonly #list: string;
  readonly #selected: readonly Mutant[];
  readonly #lists = new Map<string, { mutants: Mutant[]; changed: Set<string>; lacksDirectory: boolean }>();

  constructor(all: readonly Mutant[], selected: readonly Mutant[]) {
    this.#list = `lists/${hashOf(all)}`;
    this.#selected = selected;
    save(this.#list, all);
  }

  /** Whether the file was edited, or may reach selected mutants that its measurement lacks. */
  isStale(file: string): boolean {
    const saved = measurementOf(file);
    if (saved?.version !== versionOf(file)) return true;
    return saved.tests.some((test) => {
      const { mutants, changed, lacksDirectory } = this.#load(test.list);
      return lacksDirectory || test.mutants.some((index) => changed.has(mutants[index]!.path));
    });
  }

  /** Runs a file without a mutant. With a pattern, the other tests keep their saved coverage. */
  async measure(worker: Worker, file: string, pattern?: string): Promise<void> {
    const { passed, failure } = await worker.run({ file, pattern }, TIMEOUT_MS);
    console.error(`${file}: ${passed.length} tests`);
    if (failure !== undefined) {
      console.error(`  Left out, because it fails without a mutant: ${failure.test ?? 'the file'}`);
      await worker.reset();
    }
    const { version = '', tests = [] } =
      pattern === undefined ? { version: versionOf(file) } : { ...measurementOf(file) };
    const kept = tests.filter(({ name }) => !new RegExp(pattern!).test(name));
    save(`coverage/${file}`, { version, tests: [...kept, ...passed.map((test) => ({ ...test, list: this.#list }))] });
  }

  /** The tests of these files that reach each selected mutant, by its id. */
  reaching(files: readonly string[]): Map<string, Candidate[]> {
    const reaching = new Map(this.#selected.map(({ id }) => [id, [] as Candidate[]]));
    for (const file of files) {
      for (const { name, durationMs, list, mutants } of measurementOf(file)?.tests ?? []) {
        const test = { file, name, durationMs, key: hashOf([file, name]) };
        const known = this.#load(list).mutants;
        for (const index of mutants) reaching.get(known[index]!.id)?.push(test);
      }
    }
    return reaching;
  }

  #load(list: string) {
    if (!this.#lists.has(list)) {
      const mutants = load(list) as Mutant[];
      const known = new Set(mutants.flatMap(({ id, path }) => [id, path, posix.dirname(path)]));
      const changed = new Set(this.#selected.filter(({ id }) => !known.has(id)).map(({ path }) => path));
      // A new source is taken for a change to the others in its directory.
      const grown = [...changed].filter((path) => !known.has(path)).map((path) => posix.dirname(path));
      for (const { path } of mutants) if (grown.includes(posix.dirname(path))) changed.add(path);
      this.#lists.set(list, { mutants, changed, lacksDirectory: grown.some((path) => !known.has(path)) });
    }
    return this.#lists.get(list)!;
  }
}
