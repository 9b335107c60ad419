import { Counter, type Registry } from 'prom-client';
import type { ConnectionRefusal } from '../api/port/one-port.js';
import type { Propose } from '../coordination/session/session-endings.js';
import { Durations } from '../base/durations.js';
import { OperationCounts } from '../coordination/stream/operation-counts.js';

/** What is counted and timed as it happens. All other metrics are read when somebody asks. */
export class Measures {
  readonly operations = new OperationCounts();
  readonly requests = new Durations('zkl_request_duration_seconds', 'How long unary calls took, by method.', 'method');
  readonly syncs = new Durations('zkl_log_sync_seconds', 'How long it took to write a batch to the log and sync it.');
  readonly commits = new Durations(
    'zkl_commit_seconds',
    'On the leader: from the proposal of a write until a quorum has it and it is applied. One write at a time is timed.',
  );
  readonly #refused: Record<ConnectionRefusal, number> = {
    'too-many-connections': 0,
    'too-many-from-address': 0,
    'tls-needed': 0,
    'tls-failed': 0,
    'unknown-protocol': 0,
    'sniff-timeout': 0,
    closing: 0,
  };

  get histograms(): readonly Durations[] {
    return [this.requests, this.operations.durations, this.commits, this.syncs];
  }

  onRefused(reason: ConnectionRefusal): void {
    this.#refused[reason] += 1;
  }

  /** `propose`, timed. Writes that are under way together share their blocks, so one is enough. */
  timingCommits(propose: Propose): Propose {
    let isTiming = false;
    const timed = (done: Parameters<Propose>[1]): Parameters<Propose>[1] => {
      const startedMs = performance.now();
      isTiming = true;
      return (reply) => {
        isTiming = false;
        if (reply.kind === 'applied') this.commits.observe(performance.now() - startedMs);
        done(reply);
      };
    };
    return (operation, done) => propose(operation, isTiming ? done : timed(done));
  }

  addTo(registry: Registry): void {
    const { operations } = this;
    const refused = this.#refused;
    new Counter({
      name: 'zkl_operations_total',
      help: 'Operations on session streams that ended, by kind and code. One without an answer has the code that ended its stream, or CANCELLED when the client left.',
      labelNames: ['kind', 'code'],
      registers: [registry],
      collect() {
        this.reset();
        for (const { count, ...labels } of operations.read()) this.inc(labels, count);
      },
    });
    for (const histogram of this.histograms) histogram.addTo(registry);
    new Counter({
      name: 'zkl_connections_refused_total',
      help: `Connections that were closed unserved, by reason: ${Object.keys(refused).join(', ')}.`,
      labelNames: ['reason'],
      registers: [registry],
      collect() {
        this.reset();
        for (const [reason, count] of Object.entries(refused)) this.inc({ reason }, count);
      },
    });
  }
}
