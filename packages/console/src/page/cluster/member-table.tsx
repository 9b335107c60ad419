import type { MemberOverview, Overview } from '@zkl/client-sdk/inspect';
import type { ComponentType } from 'preact';
import { useState } from 'preact/hooks';
import { memberStateOf } from '../../status/quorum.ts';
import { bytes, count, epochClass, escapeControls, shortDuration } from '../format.ts';
import { mayInCluster } from '../app-shell/connection.ts';
import { TableHead } from '../ui/table-head.tsx';
import { Zxid } from '../ui/zxid.tsx';
import { RemoveDialog, TransferDialog, type MemberDialogProps } from './member-dialogs.tsx';
import { classOf, isSafeToStop, lagOf, votersOf } from './member-summary.ts';

const COLUMNS = ['Server', 'Role', 'Safe to stop', 'Applied', 'Lag', 'Sessions', 'Log', 'Version', 'Uptime'];

interface Action {
  readonly Dialog: ComponentType<MemberDialogProps>;
  readonly member: MemberOverview;
}

export function MemberTable({ overview }: { readonly overview: Overview }) {
  const [action, setAction] = useState<Action>();
  const { members, removedIds } = overview;
  return (
    <section class="card members" tabindex={0} aria-label="Members">
      <table>
        <TableHead columns={COLUMNS} />
        <tbody>
          {members.map((member) => (
            <MemberRow key={member.serverId} overview={overview} member={member} onAction={setAction} />
          ))}
        </tbody>
      </table>
      {removedIds.length > 0 && <small>Removed: server {removedIds.join(', ')}</small>}
      {action && <action.Dialog overview={overview} member={action.member} onClose={() => setAction(undefined)} />}
    </section>
  );
}

interface RowProps {
  readonly overview: Overview;
  readonly member: MemberOverview;
  readonly onAction: (action: Action) => void;
}

function MemberRow(props: RowProps) {
  const { overview, member } = props;
  const { serverId, address, status } = member;
  const state = memberStateOf(member, overview.leaderId);
  const isSafe = isSafeToStop(overview, member);
  return (
    <tr class={`${epochClass(status?.epoch ?? overview.epoch)} ${classOf(state)}`}>
      <td>
        <div class="server">
          <span class="badge">{serverId}</span>
          <code title={address}>{escapeControls(address)}</code>
          {serverId === overview.serverId && <span class="tag">this page</span>}
          {mayInCluster('operate') && <Actions {...props} />}
        </div>
      </td>
      <td class="role">{state}</td>
      <td class={isSafe === false ? 'warn' : 'quiet'}>{isSafe === undefined ? '–' : isSafe ? 'yes' : 'no'}</td>
      {status === undefined ? (
        <td colSpan={6} class={member.absence === 'unreachable' ? 'bad' : 'quiet'}>
          {explainAbsence(member, overview)}
        </td>
      ) : (
        <>
          <td>
            <Zxid of={status.appliedZxid} />
          </td>
          <td class="quiet">{lagOf(overview, serverId) ?? '–'}</td>
          <td>{count(status.sessionsAttached)}</td>
          <td>{bytes(status.logBytes)}</td>
          <td>{status.version}</td>
          <td>{shortDuration(status.uptimeMs)}</td>
        </>
      )}
    </tr>
  );
}

function Actions({ overview, member, onAction }: RowProps) {
  const { serverId } = member;
  if (overview.leaderId === 0) return null;
  return (
    <span class="actions">
      {memberStateOf(member, overview.leaderId) === 'follower' && (
        <button
          class="small"
          aria-label={`Make leader: server ${serverId}`}
          onClick={() => onAction({ Dialog: TransferDialog, member })}
        >
          Make leader
        </button>
      )}
      {(member.role === 'observer' || votersOf(overview).length > 1) && (
        <button
          class="small"
          aria-label={`Remove server ${serverId}`}
          onClick={() => onAction({ Dialog: RemoveDialog, member })}
        >
          Remove
        </button>
      )}
    </span>
  );
}

function explainAbsence({ absence, health }: MemberOverview, overview: Overview): string {
  if (absence === 'noResponse') return 'Connected, but did not report in time.';
  if (health === undefined) return `No peer connection from server ${overview.serverId}.`;
  return `No peer connection to the leader. Silent for ${shortDuration(health.silentMs)}.`;
}
