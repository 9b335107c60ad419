import type { Stat } from '../../base/api/results.ts';
import { makeError } from '../../base/api/zkl-error.ts';
import { IGNORED_BY_HANDOVERS } from '../../base/call-markers/ignored-by-handovers.ts';
import { describeValue } from '../../base/options/validate.ts';
import type { Session } from '../../client/api/session.ts';
import { decodeText } from '../../engine/codec/znode-data.ts';
import { diagnosticsOf } from '../internal/internals-of.ts';

/** For how many paths a client remembers the last valid limit. */
const REMEMBERED_MAX = 4_096;

/** A number, or undefined for the default. */
type Valid = { readonly value: number | undefined };

/** The last valid limit at a zxid, and the stat of the path then. */
interface Seen extends Valid {
  readonly zxid: bigint;
  readonly stat: Stat | undefined;
}

/** Outlasts the calls and the sessions of a client. The least recently used path comes first. */
const seenByClient = new WeakMap<object, Map<string, Seen>>();

/** The limit that is stored at the path of a semaphore, as far as one session has read it. */
export class StoredLimit {
  readonly #session: Session;
  readonly #path: string;
  readonly #remembered: Map<string, Seen>;
  #seen: Seen | undefined;

  constructor(session: Session, path: string) {
    const diagnostics = diagnosticsOf(session);
    this.#session = session;
    this.#path = path;
    this.#remembered = seenByClient.get(diagnostics) ?? new Map<string, Seen>();
    seenByClient.set(diagnostics, this.#remembered);
    this.#seen = this.#remembered.get(path);
  }

  /** Undefined while the default applies. */
  get value(): number | undefined {
    return this.#seen?.value;
  }

  /** Updates the value without the data, if that is empty or unchanged. Otherwise returns false. */
  updateFromStat(stat: Stat | undefined, zxid: bigint): boolean {
    const isEmpty = stat === undefined || stat.dataLength === 0;
    // The time tells equal zxids apart after the cluster was replaced.
    const isKnown = isEmpty || (stat.mzxid === this.#seen?.stat?.mzxid && stat.mtime === this.#seen.stat.mtime);
    if (isKnown) this.#remember({ value: isEmpty ? undefined : this.value, zxid, stat });
    return isKnown;
  }

  /** @throws {@link ZklError} `INVALID_VALUE` if the last valid limit is not known. */
  async update(node: { stat: Stat; data: Uint8Array | null } | undefined, zxid: bigint): Promise<void> {
    if (this.updateFromStat(node?.stat, zxid)) return;
    const { stat, data } = node!;
    const valid = parse(data);
    if (valid !== undefined) return this.#remember({ ...valid, zxid, stat });
    const path = this.#path;
    const last = await this.#lastValidBefore(stat);
    const message = `The limit that is stored at ${path} is invalid: ${describeValue(decodeText(data))}`;
    const hint = `Store only digits, as with \`zkl put ${path} 20\`, or an empty value for the default`;
    if (last === undefined) throw makeError({ code: 'INVALID_VALUE', message, outcome: 'rejected', path, hint });
    this.#remember({ value: last.value, zxid, stat });
    const what = `${message}, so it stays at ${last.value ?? 'the default'}. ${hint}`;
    diagnosticsOf(this.#session).report({ event: 'invalid_data', path }, what);
  }

  /**
   * An idle client may have missed a cut before the invalid value, so the limit that it saw last
   * may be too high. It replays the changes since then, if the servers still have them.
   */
  async #lastValidBefore({ czxid, mzxid, version }: Stat): Promise<Valid | undefined> {
    const seen = this.#seen;
    if (seen === undefined || seen.zxid >= mzxid) return seen;
    if (seen.stat?.czxid === czxid && seen.stat.version + 1 === version) return seen;
    let last: Valid = seen;
    const options = { ...IGNORED_BY_HANDOVERS, from: seen.zxid, data: true };
    for await (const event of this.#session.watch(this.#path, options)) {
      if (event.type === 'reset') return undefined;
      if (event.zxid >= mzxid) return last;
      last = parse(event.data ?? null) ?? last;
    }
    this.#session.signal.throwIfAborted();
    return undefined;
  }

  #remember(seen: Seen): void {
    this.#seen = seen;
    this.#remembered.delete(this.#path);
    this.#remembered.set(this.#path, seen);
    if (this.#remembered.size > REMEMBERED_MAX) this.#remembered.delete(this.#remembered.keys().next().value!);
  }
}

/** Undefined if the data is invalid. White space and a byte-order mark are ignored. */
function parse(data: Uint8Array | null): Valid | undefined {
  const text = decodeText(data).trim();
  if (text === '') return { value: undefined };
  return /^\d{1,15}$/.test(text) ? { value: Number(text) } : undefined;
}
