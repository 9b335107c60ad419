import type { QuotaResult } from '@zkl/client-sdk/web';
import { Gauge, Plus, Trash2 } from 'lucide';
import { useState } from 'preact/hooks';
import { may } from '../app-shell/connection.ts';
import { Icon } from '../ui/icon.tsx';
import { ChildDialog } from './child-dialog.tsx';
import { DeleteDialog } from './delete-dialog.tsx';
import { QuotaDialog } from './quota-dialog.tsx';
import type { Znode } from './conditional-writes.ts';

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
