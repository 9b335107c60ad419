/**
 * What a server reports about itself and its cluster UUID (`history`). Absent fields are left out
 * of comparisons.
 */
export interface ReportedIdentity {
  readonly history?: Uint8Array;
  readonly parentHistory?: Uint8Array;
  readonly clusterId?: string;
  readonly serverId?: number;
  /** 0 if the server knows of no leader. */
  readonly leaderId?: number;
  readonly members?: readonly { readonly serverId: number; readonly address: string }[];
}

/** The identity of the cluster that the client works with. Empty fields are unknown. */
export type KnownIdentity = Required<Pick<ReportedIdentity, 'history' | 'clusterId' | 'members'>>;

/** The initial state, before any server has responded. */
export const NOTHING_KNOWN: KnownIdentity = { history: new Uint8Array(0), clusterId: '', members: [] };

/**
 * Whether a server belongs to the cluster that the client knows; undefined if there is too little
 * information to compare.
 *
 * @param toldId - For a discovered address: the id of the server that is expected there.
 */
export function isSameClusterUuid(known: KnownIdentity, told: ReportedIdentity, toldId?: number): boolean | undefined {
  const { history, clusterId = '', serverId } = told;
  if (known.history.byteLength > 0 && history !== undefined && history.byteLength > 0) {
    return isSame(known.history, history);
  }
  // Data of 0.1 has no cluster UUID until a leader assigns one, so compare the cluster id and the
  // members.
  if (known.clusterId === '' || clusterId === '') return undefined;
  if (known.clusterId !== clusterId) return false;
  return toldId === undefined || (serverId === toldId && hasCommonMember(known, told));
}

/** Merges the report of a server of the same cluster into what the client knows. */
export function mergeReported(known: KnownIdentity, told: ReportedIdentity): KnownIdentity {
  const { history, clusterId, members } = told;
  return {
    history: history === undefined || history.byteLength === 0 ? known.history : history,
    clusterId: clusterId === undefined || clusterId === '' ? known.clusterId : clusterId,
    members: members === undefined || members.length === 0 ? known.members : members,
  };
}

/**
 * The decision after all endpoints were queried. `open` means that no server has the known cluster
 * UUID, and that it is unclear which cluster replaces it. `unrelated` means that the cluster which
 * replaces it was not restored, and must not be used.
 */
export type Finding =
  | { readonly kind: 'stays' | 'open' }
  | { readonly kind: 'replaced' | 'restored' | 'unrelated'; readonly told: ReportedIdentity };

/** The response of one endpoint. */
export interface HistoryAnswer {
  /** The endpoint was configured by the application, not just discovered. */
  readonly isOwn: boolean;
  readonly isSame: boolean | undefined;
  readonly told: ReportedIdentity;
}

/**
 * Decides which cluster the client uses. It stays with the known cluster UUID while any server has
 * it, unless none of those has a leader and a restored copy has one. Otherwise it switches to a
 * restored copy. Any other cluster counts only if more than half of the configured endpoints report
 * it. The client switches to that if it was restored too, as from an older backup. One that has
 * started empty would reset the application's settings, repeat its jobs and lower its tokens.
 */
export function judge(known: KnownIdentity, answers: readonly HistoryAnswer[], ownEndpoints: number): Finding {
  const others = answers.filter(({ isSame }) => isSame === false);
  // An old server that has come back without a quorum must not keep clients from the restored
  // cluster.
  const isCopyLed = others.some(({ told }) => told.leaderId !== 0 && isCopyOf(known, told));
  if (answers.some(({ isSame, told }) => isSame && !(isCopyLed && told.leaderId === 0))) return { kind: 'stays' };
  const copy = others.find(({ told }) => isCopyOf(known, told));
  if (copy !== undefined) return { kind: 'restored', told: copy.told };
  const own = others.filter(({ isOwn }) => isOwn);
  for (const { told } of own) {
    const agreeing = own.filter((other) => nameOf(other.told) === nameOf(told)).length;
    if (agreeing * 2 > ownEndpoints) return { kind: told.parentHistory?.byteLength ? 'replaced' : 'unrelated', told };
  }
  return { kind: 'open' };
}

/** Formats a cluster UUID as 32 hexadecimal digits; undefined if there is none. */
export function historyText(id: Uint8Array | undefined): string | undefined {
  if (id === undefined || id.byteLength === 0) return undefined;
  return Array.from(id, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

function isCopyOf({ history }: KnownIdentity, { parentHistory }: ReportedIdentity): boolean {
  return history.byteLength > 0 && parentHistory !== undefined && isSame(history, parentHistory);
}

function nameOf({ history, clusterId = '' }: ReportedIdentity): string {
  return historyText(history) ?? clusterId;
}

function hasCommonMember({ members }: KnownIdentity, { members: others = [] }: ReportedIdentity): boolean {
  return others.some((other) =>
    members.some(({ serverId, address }) => serverId === other.serverId && address === other.address),
  );
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return one.byteLength === other.byteLength && one.every((byte, at) => byte === other[at]);
}
