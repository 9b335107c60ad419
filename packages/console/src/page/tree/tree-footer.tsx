import { escapeControls, plural } from '../format.js';
import { may, refusal } from '../app-shell/connection.js';
import { outage } from '../app-shell/connection-heartbeat.js';
import { linkTo } from '../app-shell/view-links.js';
import { route } from '../app-shell/router.js';
import { draftPaths } from '../value/drafts.js';
import type { RowStats } from './use-znode-stats.js';

export interface TreeFooterProps {
  readonly rowCount: number;
  readonly isLoading: boolean;
  readonly state: RowStats['state'];
}

/** Says whether the tree is up to date, and links to the unsaved drafts in turn. */
export function TreeFooter({ rowCount, isLoading, state }: TreeFooterProps) {
  const [tone, status] =
    state === 'failed' || outage.value !== undefined || refusal.value !== undefined
      ? ['bad', 'Disconnected: may be stale']
      : state === 'no-leader'
        ? ['warn', 'No leader: may be stale']
        : ['', isLoading ? 'Loading' : 'Live'];
  const drafts = draftPaths.value.filter((path) => may('read', path));
  const next = drafts[(drafts.indexOf(route.value.path) + 1) % drafts.length];
  return (
    <div class="tree-footer">
      <span class={tone}>
        <i class="pulse" /> {status} · {plural(rowCount, 'row')}
      </span>
      {next !== undefined && (
        <a class="warn" href={linkTo('tree', next)} title={escapeControls(next)}>
          {plural(drafts.length, 'unsaved draft')}
        </a>
      )}
    </div>
  );
}
