import { create } from '@bufbuild/protobuf';
import { DiagnosticsSchema, type Diagnostics, type Refusal } from '@zkl/protocol';
import { LatestResult } from '../base/cached-computation.ts';
import { diskSpaceOf } from '../metrics/disk-metrics.ts';
import { mayHaveDiverged } from '../replica/digests/digest-checker.ts';
import { directoryFaultOf } from '../replica/missing-data-files.ts';
import type { RunContext } from './server-context.ts';
import type { DataLayers } from './server-layers.ts';

/** Well below the time for which another server waits for this one's report. */
export const DISK_WAIT_MS = 50;
/** An older measurement is left out, so that the disk is reported as not checked. */
const DISK_AGE_MS_MAX = 60_000;
const REFUSALS_MAX = 10;

/** Returns a function that collects the facts in which `zkl status` looks for problems. */
export function diagnosticsReader(context: RunContext, layers: DataLayers): () => Promise<Diagnostics> {
  const { options, dependencies, logStore, owners } = context;
  const isForDevelopment = dependencies.isForDevelopment === true;
  const disk = new LatestResult(async () => {
    // A store that replaces the data directory may be in memory, or in a simulation.
    const space = dependencies.openStore ? undefined : await diskSpaceOf(options.dataFolder).catch(() => undefined);
    return space && { value: space, reuseMs: 0 };
  });
  const directory = new LatestResult(async () => ({ value: await directoryFaultOf(logStore), reuseMs: 0 }));
  return async () => {
    const [space, directoryFault] = await Promise.all([
      disk.read(DISK_WAIT_MS, DISK_AGE_MS_MAX),
      directory.read(DISK_WAIT_MS, DISK_AGE_MS_MAX),
    ]);
    const refusals: Omit<Refusal, '$typeName'>[] = [];
    for (const owner of owners.values()) {
      const refusal = owner.currentRefusal();
      if (refusal !== undefined && refusals.push(refusal) === REFUSALS_MAX) break;
    }
    return create(DiagnosticsSchema, {
      diskFreeBytes: space?.freeBytes ?? 0,
      diskSizeBytes: space?.sizeBytes ?? 0,
      freeInodes: space?.freeInodes ?? 0,
      inodes: space?.inodes ?? 0,
      directoryFault,
      pendingWriteMs: logStore.pendingWriteMs ?? 0,
      unsafeClusterState: options.initialClusterState === 'always' && !isForDevelopment ? 'always' : '',
      isForDevelopment,
      stateDiverged: mayHaveDiverged(context.stateMemory),
      authorityExpiresAtMs: context.tls().authorityExpiresAtMs ?? 0,
      refusals,
      lags: layers.coordination.inspection.activity.lastingLags,
      loopStalls: context.loopStalls.recent,
      watchLag: layers.watchLag.lasting,
      refusedCredentials: context.accessControl.refusals.credentials.recent,
    });
  };
}
