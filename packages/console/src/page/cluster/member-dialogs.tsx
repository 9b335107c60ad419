import type { MemberOverview, Overview } from '@zkl/client-sdk/inspect';
import { client } from '../app-shell/connection.ts';
import { ConfirmDialog } from '../ui/confirm-dialog.tsx';
import { votersOf } from './member-summary.ts';

export interface MemberDialogProps {
  readonly overview: Overview;
  readonly member: MemberOverview;
  readonly onClose: () => void;
}

/** The new leader may first have to catch up. */
const OPTIONS = { timeoutMs: 30_000 };

export const TransferDialog = ({ member: { serverId }, onClose }: MemberDialogProps) => (
  <ConfirmDialog
    title={`Make server ${serverId} the leader`}
    verb="Transfer leadership"
    command={`zkl lead ${serverId}`}
    onConfirm={() => client.value.cluster.transferLeadership(serverId, OPTIONS)}
    onClose={onClose}
  >
    <p>Writes wait briefly while server {serverId} starts a new epoch. Sessions, locks and watches continue.</p>
  </ConfirmDialog>
);

export function RemoveDialog({ overview, member, onClose }: MemberDialogProps) {
  const { serverId, address, role } = member;
  const remaining = votersOf(overview).length - 1;
  return (
    <ConfirmDialog
      title={`Remove server ${serverId} from the cluster`}
      verb="Remove server"
      command={`zkl members remove ${serverId}`}
      isDanger
      onConfirm={() => client.value.cluster.removeMembers([serverId], OPTIONS)}
      onClose={onClose}
    >
      <p>
        The clients of <code>{address}</code> move to other servers and keep their sessions. Stop the server afterwards:
        it rejoins if it is started again.
      </p>
      {role === 'voter' && remaining < 3 && (
        <p class="warn">With fewer than three voters, a single failure stops all writes.</p>
      )}
    </ConfirmDialog>
  );
}
