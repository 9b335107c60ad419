import type { WatchRecord } from './record.ts';

/** The state of a watch's scope at a zxid: a reset, and the record that opened the watch. */
export interface ScopeSnapshot {
  readonly reset: WatchRecord & { readonly event: 'reset' };
  readonly opened: WatchRecord & { readonly event: 'opened' };
}
