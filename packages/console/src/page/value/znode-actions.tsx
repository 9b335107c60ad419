import type { QuotaResult } from '@zkl/client-sdk/web';
import { Gauge, Plus, Trash2 } from 'lucide';
import { useState } from 'preact/hooks';
import { may } from '../app-shell/connection.js';
import { Icon } from '../ui/icon.js';
import { ChildDialog } from './child-dialog.js';
import { DeleteDialog } from './delete-dialog.js';
import { QuotaDialog } from './quota-dialog.js';
import type { Znode } from './conditional-writes.js';

export interface ZnodeActionsProps {
  readonly path: string;
  readonly znode: Znode | undefined;
  readonly usage: QuotaResult | undefined;
  readonly onWrite: (message: string) => void;
}

/** The buttons and dialogs of the writes that do not change the value. */
export function ZnodeActions({ path, znode, usage, onWrite }: ZnodeActionsProps) {
  const [dialog, setDialog] = useState<{ readonly kind: 'child' | 'quota' | 'delete'; readonly znode: Znode }>();
  const close = (): void => setDialog(undefined);
  return (
    <>
      {znode && may('write', path) && (
        <div class="actions">
          {znode.stat.ephemeralOwner === 0n && (
            <button onClick={() => setDialog({ kind: 'child', znode })}>
              <Icon of={Plus} /> New child
            </button>
          )}
          {may('admin', path) && (
            <button disabled={usage === undefined} onClick={() => setDialog({ kind: 'quota', znode })}>
              <Icon of={Gauge} /> Quota
            </button>
          )}
          {path !== '/' && (
            <button onClick={() => setDialog({ kind: 'delete', znode })}>
              <Icon of={Trash2} /> Delete
            </button>
          )}
        </div>
      )}
      {dialog?.kind === 'child' && <ChildDialog path={path} onClose={close} />}
      {dialog?.kind === 'quota' && (
        <QuotaDialog path={path} quota={usage?.quota} onSaved={() => onWrite('Quota saved')} onClose={close} />
      )}
      {dialog?.kind === 'delete' && (
        <DeleteDialog path={path} znode={dialog.znode} onDeleted={() => onWrite('Deleted')} onClose={close} />
      )}
    </>
  );
}
