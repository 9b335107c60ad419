import type { Calls } from '../../client/api/calls.js';
import type { CreateOptions } from '../../base/api/call-options.js';
import type { CreateResult } from '../../base/api/results.js';
import type { CallOptions } from '../../base/api/call-options.js';
import { WITH_CONTAINERS } from '../../base/call-markers/with-containers.js';
import { recipeWrite } from './handover.js';
import { withParent } from './ownership/own-znode.js';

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
