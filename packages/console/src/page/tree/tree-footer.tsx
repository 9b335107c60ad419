import { escapeControls, plural } from '../format.ts';
import { may, refusal } from '../app-shell/connection.ts';
import { outage } from '../app-shell/connection-heartbeat.ts';
import { linkTo } from '../app-shell/view-links.ts';
import { route } from '../app-shell/router.ts';
import { draftPaths } from '../value/drafts.ts';
import type { RowStats } from './use-znode-stats.ts';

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
