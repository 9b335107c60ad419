import * as fc from 'fast-check';
import { getHeapStatistics } from 'node:v8';
import type { Coverage } from './coverage.ts';
import { mutate, shorten } from './mutate.ts';
import { hashOf, Random } from './random.ts';
import { FuzzFinding, type FuzzTarget } from './target.ts';

/** The seed, the duration and the hooks of a fuzzing run. */
export interface FuzzOptions {
  readonly seed: number;
  /** The run ends after this many inputs, or when `performance.now()` reaches `untilMs`. */
  readonly runs: number;
  readonly untilMs?: number | undefined;
  /** If set, inputs that reach new code are kept. Otherwise inputs with a new outcome are kept. */
  readonly coverage?: Coverage | undefined;
  /** Initial inputs, in addition to the target's generated valid ones. */
  readonly corpus?: readonly Uint8Array[] | undefined;
  /** Called before each input is run, so that a watchdog can detect hangs. */
  readonly onInput?: ((input: Uint8Array) => void) | undefined;
  /** Called for each input that is added to the corpus. */
  readonly onKept?: ((input: Uint8Array) => void) | undefined;
}

/** The result of a fuzzing run. */
export interface FuzzReport {
  readonly runs: number;
  /** The number of inputs with each outcome. */
  readonly outcomes: ReadonlyMap<string, number>;
  readonly corpus: number;
  readonly finding: { readonly input: Uint8Array; readonly error: unknown } | undefined;
}

/** The number of valid inputs to start from, and their maximum share of a short run. */
const SEEDS = 48;
const VALID_SHARE = 0.25;
const CORPUS_MAX = 2_000;
/** The number of inputs between two coverage checks. */
const BATCH = 200;
/** The maximum number of inputs that are kept from a batch that reached new code. */
const KEPT_PER_BATCH = 4;
const SHORTEN_MS = 10_000;
const TIME_US_PER_BYTE = 2;
/**
 * The memory that a decoder may allocate per input byte, since a few bytes can become an object.
 */
const MEMORY_PER_BYTE = 256;
const MEMORY_FREE_BYTES = 8 * 1024 * 1024;

/** Runs mutated inputs until the run ends or one finds a bug. A failing input is minimized. */
export async function fuzz(target: FuzzTarget, options: FuzzOptions): Promise<FuzzReport> {
  const random = new Random(options.seed ^ hashOf(target.name));
  const bytesMax = target.inputBytesMax ?? 65_536;
  const numRuns = Math.max(1, Math.min(SEEDS, Math.floor(options.runs * VALID_SHARE)));
  const valid = await fc.sample(target.valid, { seed: options.seed, numRuns });
  const corpus = [...valid, ...(options.corpus ?? [])];
  const outcomes = new Map<string, number>();
  let batch = new Map<Uint8Array, string>();
  let runs = 0;
  const report = (finding: FuzzReport['finding']): FuzzReport => ({ runs, outcomes, corpus: corpus.length, finding });
  while (runs < options.runs && performance.now() < (options.untilMs ?? Number.POSITIVE_INFINITY)) {
    const input = runs < corpus.length ? corpus[runs]! : madeFrom(corpus, target, random, bytesMax);
    options.onInput?.(input);
    const judged = await judge(target, input);
    runs += 1;
    if (judged.error !== undefined)
      return report({ input: await shortest(target, input, judged.error), error: judged.error });
    const count = outcomes.get(judged.outcome) ?? 0;
    outcomes.set(judged.outcome, count + 1);
    if (options.coverage === undefined) {
      if (count === 0 && corpus.length < CORPUS_MAX) corpus.push(input);
      continue;
    }
    batch.set(input, judged.outcome);
    if (batch.size < Math.min(BATCH, (target.runs ?? BATCH) / 2)) continue;
    const isNew = await options.coverage.hasFresh();
    for (const kept of isNew && corpus.length < CORPUS_MAX ? worthKeeping(batch, outcomes) : []) {
      corpus.push(kept);
      options.onKept?.(kept);
    }
    batch = new Map();
  }
  return report(undefined);
}

function madeFrom(corpus: readonly Uint8Array[], target: FuzzTarget, random: Random, bytesMax: number): Uint8Array {
  // Pick one of the newest inputs half of the time, because they reached code that the others did
  // not.
  const from =
    random.below(2) === 0 ? random.below(corpus.length) : corpus.length - 1 - random.below(Math.min(8, corpus.length));
  const input = mutate(corpus[from]!, random.pick(corpus), random, bytesMax);
  return target.seal !== undefined && random.below(2) === 0 ? target.seal(input) : input;
}

/**
 * Selects the inputs to keep from a batch that reached new code: the shortest of each outcome,
 * rarest outcomes first. A coverage check costs as much as 100 inputs, so it is not done per input.
 */
function worthKeeping(batch: ReadonlyMap<Uint8Array, string>, outcomes: ReadonlyMap<string, number>): Uint8Array[] {
  const shortest = new Map<string, Uint8Array>();
  for (const [input, outcome] of batch) {
    const known = shortest.get(outcome);
    if (known === undefined || input.length < known.length) shortest.set(outcome, input);
  }
  const rarity = (outcome: string): number => outcomes.get(outcome) ?? 0;
  const kept = [...shortest].sort(([a], [b]) => rarity(a) - rarity(b)).map(([, input]) => input);
  return kept.slice(0, KEPT_PER_BATCH);
}

type Judged =
  | { readonly outcome: string; readonly error?: undefined }
  | { readonly outcome: ''; readonly error: unknown };

const PROTOTYPES = [
  Object.prototype,
  Array.prototype,
  Function.prototype,
  Map.prototype,
  Uint8Array.prototype,
] as const;
const NAMES = PROTOTYPES.map((prototype) => Reflect.ownKeys(prototype).length);

/** Runs one input, and checks its time, its memory, and that no built-in prototype was polluted. */
export async function judge(target: FuzzTarget, input: Uint8Array): Promise<Judged> {
  try {
    const outcome = await measured(target, input);
    PROTOTYPES.forEach((prototype, at) => {
      if (Reflect.ownKeys(prototype).length !== NAMES[at]) throw new FuzzFinding('a prototype was changed');
    });
    return { outcome };
  } catch (error) {
    return { outcome: '', error };
  }
}

async function measured(target: FuzzTarget, input: Uint8Array): Promise<string> {
  const timeMsMax = (target.timeMsMax ?? 100) + (input.length * TIME_US_PER_BYTE) / 1_000;
  const memoryMax = MEMORY_FREE_BYTES + input.length * MEMORY_PER_BYTE;
  // Garbage collection or compilation can slow down one run. A slow input is slow in every run.
  for (let again = 0; ; again += 1) {
    const before = memory();
    const startedMs = performance.now();
    const cpuBefore = process.cpuUsage();
    const outcome = await target.run(input);
    const { user, system } = process.cpuUsage(cpuBefore);
    // A decoder is charged only for its CPU time. A server is also charged for its response time.
    const tookMs = Math.min(performance.now() - startedMs, target.sharesProcess ? Infinity : (user + system) / 1_000);
    const took = memory() - before;
    const isHeavy = target.sharesProcess !== true && took > memoryMax;
    if (tookMs <= timeMsMax && !isHeavy) return outcome;
    if (again < 3) continue;
    if (isHeavy) throw new FuzzFinding(`${input.length} bytes took ${took} bytes of memory`);
    throw new FuzzFinding(`${input.length} bytes took ${tookMs.toFixed(0)} ms`);
  }
}

function memory(): number {
  const { used_heap_size, external_memory } = getHeapStatistics();
  return used_heap_size + external_memory;
}

async function shortest(target: FuzzTarget, input: Uint8Array, error: unknown): Promise<Uint8Array> {
  const what = kindOf(error);
  const untilMs = performance.now() + SHORTEN_MS;
  return shorten(input, async (candidate) => {
    if (performance.now() > untilMs) return false;
    const judged = await judge(target, candidate);
    return judged.error !== undefined && kindOf(judged.error) === what;
  });
}

/**
 * Returns a key that identifies equal failures: the error's name and its message without numbers.
 */
function kindOf(error: unknown): string {
  return error instanceof Error ? `${error.name} ${error.message.replace(/\d+/g, 'n').slice(0, 80)}` : String(error);
}
