/** What a server says of itself and of the data that it serves. What it leaves out, as older releases do, makes no difference. */
export interface ToldHistory {
  readonly history?: Uint8Array;
  readonly parentHistory?: Uint8Array;
  readonly clusterId?: string;
  readonly serverId?: number;
  /** 0: it has no leader. */
  readonly leaderId?: number;
  readonly members?: readonly { readonly serverId: number; readonly address: string }[];
}

/** What a client knows of the data that it works with; empty: nothing. */
export type KnownHistory = Required<Pick<ToldHistory, 'history' | 'clusterId' | 'members'>>;

/** Of a client that nobody has answered. */
export const NOTHING_KNOWN: KnownHistory = { history: new Uint8Array(0), clusterId: '', members: [] };

/**
 * Whether a server serves what the client knows; undefined when both say too little.
 *
 * @param toldId - Of an address that the cluster has told: the server that is to be there.
 */
export function isSameHistory(known: KnownHistory, told: ToldHistory, toldId?: number): boolean | undefined {
  const { history, clusterId = '', serverId } = told;
  if (known.history.byteLength > 0 && history !== undefined && history.byteLength > 0) {
    return isSame(known.history, history);
  }
  // Servers of release 0.1 have a name that people choose, and the list of their members.
  if (known.clusterId === '' || clusterId === '') return undefined;
  if (known.clusterId !== clusterId) return false;
  return toldId === undefined || (serverId === toldId && hasCommonMember(known, told));
}

/** What the client knows once this server has been found to serve the same. */
export function withTold(known: KnownHistory, told: ToldHistory): KnownHistory {
  const { history, clusterId, members } = told;
  return {
    history: history === undefined || history.byteLength === 0 ? known.history : history,
    clusterId: clusterId === undefined || clusterId === '' ? known.clusterId : clusterId,
    members: members === undefined || members.length === 0 ? known.members : members,
  };
}

/** What came of asking all that a client knows to ask. `open`: nobody serves what it knows, and it is not certain what is served instead. */
export type Finding =
  { readonly kind: 'stays' | 'open' } | { readonly kind: 'replaced' | 'restored'; readonly told: ToldHistory };

/** What one endpoint has answered. */
export interface HistoryAnswer {
  /** The program named it, and not only the cluster. */
  readonly isOwn: boolean;
  readonly isSame: boolean | undefined;
  readonly told: ToldHistory;
}

/**
 * A client stays with the history that it knows while anybody serves that. It goes on with a copy of it, and with other data only when more than half of the
 * program's own endpoints name the same.
 */
export function judge(known: KnownHistory, answers: readonly HistoryAnswer[], ownEndpoints: number): Finding {
  const others = answers.filter(({ isSame }) => isSame === false);
  // An old server that has come back alone must not keep clients from the restored cluster.
  const isCopyLed = others.some(({ told }) => told.leaderId !== 0 && isCopyOf(known, told));
  if (answers.some(({ isSame, told }) => isSame && !(isCopyLed && told.leaderId === 0))) return { kind: 'stays' };
  const copy = others.find(({ told }) => isCopyOf(known, told));
  if (copy !== undefined) return { kind: 'restored', told: copy.told };
  const own = others.filter(({ isOwn }) => isOwn);
  for (const { told } of own) {
    const agreeing = own.filter((other) => nameOf(other.told) === nameOf(told)).length;
    if (agreeing * 2 > ownEndpoints) return { kind: 'replaced', told };
  }
  return { kind: 'open' };
}

/** The id of a history as people read it: 32 hexadecimal digits; undefined when there is none. */
export function historyText(id: Uint8Array | undefined): string | undefined {
  if (id === undefined || id.byteLength === 0) return undefined;
  return Array.from(id, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

function isCopyOf({ history }: KnownHistory, { parentHistory }: ToldHistory): boolean {
  return history.byteLength > 0 && parentHistory !== undefined && isSame(history, parentHistory);
}

function nameOf({ history, clusterId = '' }: ToldHistory): string {
  return historyText(history) ?? clusterId;
}

function hasCommonMember({ members }: KnownHistory, { members: others = [] }: ToldHistory): boolean {
  return others.some((other) =>
    members.some(({ serverId, address }) => serverId === other.serverId && address === other.address),
  );
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return one.byteLength === other.byteLength && one.every((byte, at) => byte === other[at]);
}
