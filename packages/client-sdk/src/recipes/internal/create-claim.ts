import type { Calls } from '../../client/api/calls.js';
import type { CreateOptions } from '../../base/api/call-options.js';
import type { CreateResult } from '../../base/api/results.js';
import { isZklError } from '../../base/api/zkl-error.js';
import type { CallOptions } from '../../base/api/call-options.js';
import { ensureFolder } from './own-znode.js';

/** Creates a TTL znode unless it already exists, along with any missing ancestors. */
export async function createClaim(
  calls: Pick<Calls, 'create'>,
  path: string,
  data: string | null,
  ttlMs: number,
  call: CallOptions,
): Promise<CreateResult> {
  const options: CreateOptions = { ...call, mode: 'ttl', ttlMs, ifAbsent: true };
  for (;;) {
    try {
      return await calls.create(path, data, options);
    } catch (error) {
      const folder = path.slice(0, path.lastIndexOf('/'));
      if (!isZklError(error, 'NO_NODE') || folder === '') throw error;
      await ensureFolder(calls, folder, call);
    }
  }
}
