import { create } from '@bufbuild/protobuf';
import { Code, ConnectError, type ServiceImpl } from '@connectrpc/connect';
import { grpcHealthV1 } from '@zkl/protocol';
import type { ClusterView } from '../../replica/cluster-view.ts';

type ServingStatus = grpcHealthV1.HealthCheckResponse_ServingStatus;
type HealthCheckResponse = grpcHealthV1.HealthCheckResponse;
const ServingStatus = grpcHealthV1.HealthCheckResponse_ServingStatus;

/** Service names, grouped by the condition under which they report SERVING. */
export interface HealthServices {
  /** Services that need a quorum. */
  readonly withQuorum: readonly string[];
  /** Services that continue through an election of up to `timing.leaderGraceMs`. */
  readonly withGrace: readonly string[];
  /** Services that work even while the server is still loading its data. */
  readonly always: readonly string[];
}

/**
 * Implements grpc.health.v1. A service is SERVING while a request to it would be answered. The
 * empty name stands for the whole server, which is SERVING while it can answer a linearizable read.
 */
export function healthService(view: ClusterView, services: HealthServices): ServiceImpl<typeof grpcHealthV1.Health> {
  const { withQuorum, withGrace, always } = services;
  const known = ['', ...withQuorum, ...withGrace, ...always];
  const serves = (service: string): boolean => {
    if (always.includes(service)) return !view.ending;
    return withGrace.includes(service) ? view.isCurrent : view.ready;
  };
  const statusOf = (service: string): ServingStatus => {
    if (!known.includes(service)) return ServingStatus.SERVICE_UNKNOWN;
    return serves(service) ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
  };
  return {
    check: ({ service }) => {
      const status = statusOf(service);
      if (status !== ServingStatus.SERVICE_UNKNOWN) return response(status);
      throw new ConnectError('there is no such service', Code.NotFound);
    },
    list: () => ({ statuses: Object.fromEntries(known.map((service) => [service, response(statusOf(service))])) }),
    watch: async function* ({ service }, { signal }) {
      let reported: ServingStatus | undefined;
      while (!signal.aborted) {
        const changed = nextChange(view, signal);
        const status = statusOf(service);
        if (status !== reported) yield response(status);
        reported = status;
        await changed;
      }
      // The server is stopping or the client has gone. Throw, because an OK status would tell the
      // client that the status will never change again.
      throw signal.reason;
    },
  };
}

function response(status: ServingStatus): HealthCheckResponse {
  return create(grpcHealthV1.HealthCheckResponseSchema, { status });
}

/** Resolves at the next change of the cluster view, or when the call is aborted. */
function nextChange(view: ClusterView, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const onAbort = (): void => {
      unsubscribe();
      resolve();
    };
    const unsubscribe = view.onChange(() => {
      signal.removeEventListener('abort', onAbort);
      resolve();
    });
    signal.addEventListener('abort', onAbort, { once: true });
    // A signal that is already aborted fires no further `abort` event.
    if (signal.aborted) onAbort();
  });
}
