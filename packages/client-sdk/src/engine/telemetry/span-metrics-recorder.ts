import { isError } from '@zkl/wire/internal';
import { failSpan, quietly, type Reply, type TelemetrySpan, type Zxid } from '@zkl/wire';
import { isZklError } from '../../base/api/zkl-error.ts';
import { toBigint } from '../../base/zxid.ts';
import type { ObservedOperation, Origin } from '../shared/pipeline-operation.ts';
import type { ClientInstruments, Ended } from './client-instruments.ts';

/** Records the span and the metrics of one call, lock wait or lock hold. */
export class Observation implements ObservedOperation, Ended {
  readonly kind: string;
  readonly startedMs = performance.now();
  attempts: number | undefined;
  readonly #span: TelemetrySpan | undefined;
  readonly #instruments: ClientInstruments | undefined;
  #serverId: number | undefined;
  #zxid: Zxid | undefined;
  #committed: boolean | undefined;

  constructor(kind: string, span: TelemetrySpan | undefined, instruments: ClientInstruments | undefined) {
    this.kind = kind;
    this.#span = span;
    this.#instruments = instruments;
  }

  get epoch(): number | undefined {
    return this.#zxid?.epoch;
  }

  onReply(reply: Reply, { serverId }: Origin): void {
    this.#serverId = serverId;
    // The zxid of a refusal belongs to another write, so it would mislead.
    this.#zxid = reply.kind === 'refused' ? undefined : reply.zxid;
    if (reply.kind === 'transaction') this.#committed = reply.committed;
  }

  onEnd(attempts: number, error: unknown): void {
    this.attempts = attempts;
    this.end(error === undefined ? 'OK' : codeOf(error), isZklError(error) ? error.outcome : undefined);
  }

  /** Ends the observation when the promise settles. */
  async until<T>(promise: Promise<T>): Promise<T> {
    try {
      const result = await promise;
      this.end('OK');
      return result;
    } catch (error) {
      this.end(codeOf(error));
      throw error;
    }
  }

  end(code: string, outcome?: string): void {
    quietly(() => this.#instruments?.record(this, code));
    const span = this.#span;
    if (span === undefined) return;
    quietly(() => {
      span.setAttributes({
        'zkl.code': code,
        'zkl.outcome': outcome,
        'zkl.attempts': this.attempts,
        'zkl.server.id': this.#serverId,
        'zkl.zxid': this.#zxid && `0x${toBigint(this.#zxid).toString(16)}`,
        'zkl.committed': this.#committed,
      });
      if (code !== 'OK') failSpan(span, code);
      span.end();
    });
  }
}

/** A lock wait can fail with a signal's reason, which may be any value. */
function codeOf(error: unknown): string {
  if (isZklError(error)) return error.code;
  return isError(error) && error.name === 'TimeoutError' ? 'TIMEOUT' : 'ABORTED';
}
