import { decodeText } from '../../engine/codec/znode-data.ts';
import { type KeepLatest, type Layout, parentOf } from '../internal/znode-layout.ts';

/** Follows the path of a job. Each child is the record of a slot, with the token of its run. */
export const DONE = '/done';

/** Only its expiry ends it. Without it, the job would run again. */
const RECORD: KeepLatest = { kind: 'latest', value: 'fixed', ifForgotten: 'earlier' };

export const runOnceLayout: Layout = (path, { data = null, ttlMs }, mark) => {
  if (ttlMs !== undefined && parentOf(path).endsWith(DONE) && /^\d{10,}$/.test(decodeText(data))) mark(path, RECORD);
};
