import type { Calls } from '../../client/api/calls.ts';
import type { CallOptions, CreateOptions } from '../../base/api/call-options.ts';
import type { CreateResult } from '../../base/api/results.ts';
import { WITH_CONTAINERS } from '../../base/call-markers/with-containers.ts';
import { recipeWrite } from './handover.ts';
import { withParent } from './ownership/own-znode.ts';

/** Creates a TTL znode unless it already exists, along with any missing ancestors. */
export async function createClaim(
  calls: Pick<Calls, 'create'>,
  path: string,
  data: string | null,
  ttlMs: number,
  call: CallOptions,
): Promise<CreateResult> {
  const options: CreateOptions = { ...call, ...WITH_CONTAINERS, mode: 'ttl', ttlMs, ifAbsent: true };
  using _ = recipeWrite(calls);
  return await withParent(calls, path, () => calls.create(path, data, options), call);
}
