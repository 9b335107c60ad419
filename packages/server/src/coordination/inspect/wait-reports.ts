import { create } from '@bufbuild/protobuf';
import { peerV1, type NestedWait } from '@zkl/protocol';
import { WAIT_REPORT, waitSizeOf } from '@zkl/wire/internal';
import { badArguments, rejected, type Failure } from '../../base/errors/request-failure.ts';

/** The size of all reports that a server keeps, in the units of `waitSizeOf`. */
const TOTAL_SIZE_MAX = 256 * WAIT_REPORT.sizeMax;
/** The size of one response to a peer, which shares its connection with consensus. */
const RESPONSE_SIZE_MAX = 16 * WAIT_REPORT.sizeMax;

type Waits = readonly Pick<NestedWait, 'path' | 'tokens'>[];

/** The recent calls of `SessionService.ReportWaits` on this server, one for each session. */
export class WaitReports {
  /** Oldest first. */
  readonly #reports = new Map<bigint, { readonly waits: Waits; readonly size: number; readonly atMs: number }>();
  #size = 0;

  /** @param mayRead - Without it, a caller could tie the locks of others into a cycle. */
  set(sessionId: bigint, waits: Waits, mayRead: (path: string) => boolean = () => true): Failure | undefined {
    const size = waits.reduce((sum, { path, tokens }) => sum + waitSizeOf(path, tokens.length), 0);
    if (size > WAIT_REPORT.sizeMax) return badArguments(`waits must have at most ${WAIT_REPORT.sizeMax} units.`);
    this.#expire();
    this.#delete(sessionId);
    if (this.#size + size > TOTAL_SIZE_MAX) return rejected('THROTTLED');
    const readable = waits.filter(({ path }) => mayRead(path));
    if (size > 0) this.#reports.set(sessionId, { waits: readable, size, atMs: performance.now() });
    this.#size += size;
    return undefined;
  }

  /** What these sessions have reported about the holders with these fencing tokens. */
  find(sessionIds: readonly bigint[], tokens: readonly bigint[]): peerV1.HolderWait[] {
    this.#expire();
    const [wanted, found] = [new Set(tokens), [] as peerV1.HolderWait[]];
    let size = 0;
    for (const sessionId of wanted.size > 0 ? sessionIds : []) {
      for (const { path, tokens: holders } of this.#reports.get(sessionId)?.waits ?? []) {
        for (const token of holders.filter((each) => wanted.has(each))) {
          if ((size += waitSizeOf(path, 1)) > RESPONSE_SIZE_MAX) return found;
          found.push(create(peerV1.HolderWaitSchema, { sessionId, token, path }));
        }
      }
    }
    return found;
  }

  #expire(): void {
    for (const [sessionId, { atMs }] of this.#reports) {
      if (performance.now() - atMs < WAIT_REPORT.keptMs) return;
      this.#delete(sessionId);
    }
  }

  #delete(sessionId: bigint): void {
    this.#size -= this.#reports.get(sessionId)?.size ?? 0;
    this.#reports.delete(sessionId);
  }
}
