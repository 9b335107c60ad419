import type { MemberOverview, Overview } from '@zkl/client-sdk/inspect';
import { isServing, memberStateOf } from '../../status/quorum.ts';
import { epochClass } from '../format.ts';
import { CROWN } from '../ui/icon.tsx';
import { classOf } from './member-summary.ts';
import { layOutRing, RING_WIDTH, type Place } from './ring-layout.ts';

const reportsConnection = (from: MemberOverview, to: MemberOverview): boolean =>
  from.status?.peers.some(({ serverId, connected }) => connected && serverId === to.serverId) === true;

/** The members and the peer connections between the voters. */
export function Ring({ overview, hasWrites }: { readonly overview: Overview; readonly hasWrites: boolean }) {
  const { members, leaderId, epoch } = overview;
  const { places, height, isDetailed } = layOutRing(members);
  const voters = places.filter(({ member }) => member.role === 'voter');
  const pairs = voters.flatMap((a, index) =>
    voters.slice(index + 1).map((b) => (b.member.serverId === leaderId ? ([b, a] as const) : ([a, b] as const))),
  );
  const label = members.map((member) => `server ${member.serverId}: ${memberStateOf(member, leaderId)}`).join(', ');
  return (
    <svg class={`ring ${epochClass(epoch)}`} viewBox={`0 0 ${RING_WIDTH} ${height}`} role="img" aria-label={label}>
      {pairs.map(([from, to]) => {
        const isFromLeader = from.member.serverId === leaderId;
        const isKnown = from.member.status !== undefined || to.member.status !== undefined;
        if (!isKnown || (!isDetailed && !isFromLeader)) return null;
        const isConnected = reportsConnection(from.member, to.member) || reportsConnection(to.member, from.member);
        const isReplicating = isConnected && isFromLeader && isServing(memberStateOf(to.member, leaderId));
        const line = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
        return (
          <g key={`${from.member.serverId}-${to.member.serverId}`}>
            <line {...line} class={isReplicating ? 'replicating' : isConnected ? '' : 'disconnected'} />
            {isReplicating && hasWrites && <line {...line} class="writes" />}
          </g>
        );
      })}
      {places.map((place) => (
        <Server key={place.member.serverId} {...place} leaderId={leaderId} />
      ))}
    </svg>
  );
}

function Server({ member, x, y, radius, hasLabel, leaderId }: Place<MemberOverview> & { readonly leaderId: number }) {
  const state = memberStateOf(member, leaderId);
  const scale = radius / 27;
  return (
    <g transform={`translate(${x} ${y})`} class={classOf(state)}>
      <title>{`${member.address}: ${state}`}</title>
      <g transform={`scale(${scale})`}>
        {state === 'leader' && <path d={CROWN} transform="translate(-13.6 -53) scale(1.7)" />}
        <circle r={27} />
        <text dy="0.36em" class={scale < 1 ? 'id compact' : 'id'}>
          {member.serverId}
        </text>
      </g>
      {hasLabel && (
        <text class="role" y={radius + 18}>
          {state}
        </text>
      )}
    </g>
  );
}
