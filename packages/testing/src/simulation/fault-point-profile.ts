import type { FaultKind } from './public-types.ts';
import { fieldOf, SiteNames, type CallDescription } from './call-sites.ts';

/** The request or response of a remote call, or a read or write in zkl. */
export type PointType = 'request' | 'response' | 'emptyResponse' | 'read' | 'write';

/** A moment in the calls of one site at which a fault can start. */
export interface FaultPoint {
  readonly key: string;
  readonly type: PointType;
  /** Selects its random numbers. It does not depend on text in which an id may remain. */
  readonly id: number;
  /** When processes have reached it. */
  readonly timesMs: number[];
  /** The kinds of faults that were allowed at those times. */
  readonly kinds: Set<FaultKind>;
}

/** FNV-1a. */
const hashOf = (text: string): number =>
  Buffer.from(text).reduce((hash, byte) => Math.imul(hash ^ byte, 0x0100_0193), 0x811c_9dc5) >>> 0;

/** The calls that the processes of one run make during `sim.faults()`. */
export class CallProfile {
  readonly points: Map<string, FaultPoint> = new Map();
  /** The total duration of `sim.faults()`. */
  periodMs = 0;
  /** The tables, segments and details of its calls, without those that were taken for ids. */
  readonly words: Set<string> = new Set();
  readonly #knownWords: ReadonlySet<string> | undefined;
  readonly #names: SiteNames;
  readonly #ids: Map<string, number>;
  readonly #pointsByMethod: Map<string, number>;
  readonly #lastStatements = new Map<string, string>();

  /**
   * @param words - Any other is taken for an id, which may differ in a replay. Default: all.
   * @param known - Its points keep their keys and ids.
   */
  constructor(words?: ReadonlySet<string>, known?: CallProfile) {
    this.#knownWords = words;
    this.#names = new SiteNames(known && known.#names);
    this.#ids = new Map(known && known.#ids);
    this.#pointsByMethod = new Map(known && known.#pointsByMethod);
  }

  /** Each kind of transaction has its own COMMIT, which only the statement before it reveals. */
  siteKeyOf(caller: string, call: CallDescription): string {
    if (call.method.endsWith(' COMMIT')) return `${call.method}\n${this.#lastStatements.get(caller)}`;
    const key = this.#names.keyOf(this.#withoutIds(call));
    if (/ (INSERT|UPDATE|DELETE|MERGE|CREATE|ALTER)$/.test(call.method)) this.#lastStatements.set(caller, key);
    return key;
  }

  pointOf(type: PointType, siteKey: string, method: string): FaultPoint {
    const key = `${type} ${siteKey}`;
    let point = this.points.get(key);
    if (point === undefined) {
      const id = this.#ids.get(key) ?? this.#nextId(`${type} ${method}`);
      point = { key, type, id, timesMs: [], kinds: new Set() };
      this.#ids.set(key, id);
      this.points.set(key, point);
    }
    return point;
  }

  #withoutIds({ method, subject, details }: CallDescription): CallDescription {
    const keep = (word: string, otherwise: string): string => {
      if (this.#knownWords?.has(word) === false) return otherwise;
      this.words.add(word);
      return word;
    };
    return {
      method,
      subject: subject.map((part) => (part.includes('*') ? '/*' : keep(part, '/*'))),
      details: details.map((detail) => keep(detail, '')),
    };
  }

  #nextId(method: string): number {
    const count = (this.#pointsByMethod.get(method) ?? 0) + 1;
    this.#pointsByMethod.set(method, count);
    return hashOf(`${count} ${method}`);
  }
}

/** A poll mostly finds nothing. Its few other responses matter more, so they are counted apart. */
export function responseTypeOf(result: unknown): PointType {
  const content = fieldOf(result, 'rowCount') ?? fieldOf(result, 'rows') ?? result;
  return !content || (Array.isArray(content) && content.length === 0) ? 'emptyResponse' : 'response';
}
