import { InspectService, type CheckDataResponse, type OverviewResponse } from '@zkl/protocol/lean-inspect';
import type { CallOptions } from '../base/api/call-options.ts';
import { isZklError } from '../base/api/zkl-error.ts';
import type { Client } from '../client/api/client.ts';
import type { Caller } from '../engine/caller.ts';
import type { Overview } from './overview-types.ts';
import { toOverview } from './overview.ts';
import type { DataFacts, ServerReport } from './facts/diagnosis-types.ts';
import { lostLeadershipsOf } from './facts/leader-step-downs.ts';

const { overview, checkData } = InspectService.method;

/** How the reason begins if the request for the problems in the data has failed. */
export const REQUEST_FAILED = 'the request failed with';

interface ReadFactsOptions extends CallOptions {
  /** The server to ask, once. Default: any, with retries. */
  readonly address?: string | undefined;
}

/** An overview, with the facts that are not part of its public form. */
export interface FullOverview extends Overview {
  readonly reports: readonly ServerReport[];
}

/** Needs the right `observe`. */
export function readOverview(client: Client, { address, ...options }: ReadFactsOptions): Promise<FullOverview> {
  const { clusterAccess: access } = callerOf(client);
  const result = (reply: OverviewResponse): FullOverview => ({
    ...toOverview(reply),
    reports: reply.reports.map(({ status, dataBytes, dataBytesMax, diagnostics, roleChanges }) => {
      const nowMs = status?.nowMs || reply.nowMs;
      const last = roleChanges.at(-1);
      return {
        serverId: status?.serverId ?? 0,
        dataBytes: Number(dataBytes),
        dataBytesMax: Number(dataBytesMax),
        diagnostics,
        lostLeaderships: lostLeadershipsOf(roleChanges, nowMs),
        servingMs: last?.serving ? nowMs - last.atMs : 0,
        firstEpoch: roleChanges.find(({ serving }) => serving)?.epoch,
      };
    }),
  });
  const question = { method: overview, isNew: true, result };
  const endpoint = access.router.endpoints.find((each) => each.address === address);
  return endpoint ? access.ask(endpoint, question, options) : access.read(question, options);
}

/**
 * Resolves with the problems in the data, or with the reason why they are unknown.
 *
 * @param waitMs - How long the server may wait for a scan of its state.
 */
export async function readDataFacts(
  client: Client,
  waitMs: number,
  { address, ...options }: ReadFactsOptions,
): Promise<DataFacts | string> {
  const caller = callerOf(client);
  const access = caller.clusterAccess;
  const unrooted = <T extends { path: string }>(item: T): T => ({ ...item, path: caller.unrooted(item.path) });
  const result = (reply: CheckDataResponse): DataFacts => ({
    ...reply,
    failedJobs: reply.failedJobs.map(unrooted),
    unhealthyJobs: reply.unhealthyJobs.map(unrooted),
    fullQuotas: reply.fullQuotas.map(unrooted),
    longestWait: reply.longestWait && unrooted(reply.longestWait),
    deadlocks: reply.deadlocks.map((each) => ({ ...each, paths: each.paths.map((path) => caller.unrooted(path)) })),
  });
  const question = { method: checkData, isNew: true, request: () => ({ path: caller.rooted('/'), waitMs }), result };
  const endpoint = access.router.endpoints.find((each) => each.address === address);
  try {
    return await (endpoint ? access.ask(endpoint, question, options) : access.read(question, options));
  } catch (error) {
    if (!isZklError(error) || error.code === 'ABORTED') throw error;
    return `${REQUEST_FAILED} ${error.code}`;
  }
}

function callerOf(client: Client): Caller {
  return (client as Client & { readonly caller: Caller }).caller;
}
