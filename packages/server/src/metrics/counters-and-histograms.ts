import type { Registry } from '@prometheus-io/client';
import type { ConnectionRefusal } from '../api/port/shared-port.ts';
import type { Propose } from '../coordination/session/stepwise-session-close.ts';
import { DurationHistogram } from '../base/duration-histogram.ts';
import { OperationCounts } from '../coordination/stream/operation-counts.ts';
import { addLabelledMetric } from './add-metric.ts';

/**
 * The counters and histograms that are updated as events happen. All other metrics are computed at
 * scrape time.
 */
export class EventMetrics {
  readonly operations = new OperationCounts();
  readonly requests = new DurationHistogram(
    'zkl_request_duration_seconds',
    'Duration of unary calls, by method.',
    'method',
  );
  readonly syncs = new DurationHistogram('zkl_log_sync_seconds', 'Time to write a batch to the log and fsync it.');
  readonly commits = new DurationHistogram(
    'zkl_commit_seconds',
    'Commit latency on the leader, from proposing a write until it is on a quorum and applied. Sampled: one write is timed at a time.',
  );
  readonly #refused: Record<ConnectionRefusal, number> = {
    'too-many-connections': 0,
    'too-many-from-address': 0,
    'too-many-open-files': 0,
    'tls-needed': 0,
    'tls-failed': 0,
    'unknown-protocol': 0,
    'sniff-timeout': 0,
    closing: 0,
  };

  get histograms(): readonly DurationHistogram[] {
    return [this.requests, this.operations.durations, this.commits, this.syncs];
  }

  onRefused(reason: ConnectionRefusal): void {
    this.#refused[reason] += 1;
  }

  /**
   * Wraps `propose` to measure commit latency. Only one write is timed at a time: concurrent writes
   * are committed in the same blocks, so it is representative.
   */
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
    const refused = this.#refused;
    addLabelledMetric(
      registry,
      'zkl_operations_total',
      'Completed operations on session streams, by kind and code. An operation that got no response is counted under the code that closed its stream, or CANCELLED if the client disconnected.',
      ['kind', 'code'],
      () => [...this.operations.read()].map(({ count, ...labels }) => [labels, count]),
    );
    for (const histogram of this.histograms) histogram.addTo(registry);
    addLabelledMetric(
      registry,
      'zkl_connections_refused_total',
      `Connections that were closed without being served, by reason: ${Object.keys(refused).join(', ')}.`,
      ['reason'],
      () => Object.entries(refused).map(([reason, count]) => [{ reason }, count]),
    );
  }
}
