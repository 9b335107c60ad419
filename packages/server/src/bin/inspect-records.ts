import { formatZxid, type Block, type MemberList, type Zxid } from '@zkl/consensus';
import type { InspectOptions } from '@zkl/log-store';
import { decodeCommand, type Command, type DecodedCommand } from '@zkl/state-machine';
import { escapeControls } from '../base/escape-controls.ts';

/**
 * One logged write, as `inspect --records` prints it. Only the size of a value is shown, because
 * values may be secret or large.
 */
interface WriteRecord {
  readonly zxid: string;
  /** The leader's wall-clock time when it proposed the write. */
  readonly time: string;
  readonly leader: number;
  /**
   * The command kind, `malformed` if it cannot be decoded, `members` for a member list, or
   * `nothing` for a leader's empty block. The last two have no timestamp.
   */
  readonly kind: string;
  readonly members?: MemberList;
  readonly path?: string;
  /** Size of the value in bytes, or null if the value is null. */
  readonly dataBytes?: number | null;
  readonly clientId?: string;
  readonly requestId?: number;
}

/** Returns callbacks that print each write, and each truncation of the log, as the log is read. */
export function recordPrinter(asJson: boolean): Pick<InspectOptions, 'onBlock' | 'onTruncate'> {
  const print = (record: object, line: string): void =>
    console.log(escapeControls(asJson ? JSON.stringify(record) : line));
  return {
    onBlock: (block) => {
      for (const record of recordsOf(block)) print(record, lineOf(record));
    },
    onTruncate: (to) =>
      print({ truncatedTo: formatZxid(to) }, `-- truncated: the writes after ${formatZxid(to)} were discarded`),
  };
}

/** The writes of a block, in order. */
export function recordsOf(block: Block): WriteRecord[] {
  const { payload, epoch, leader, members } = block;
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
  const time = new Date(block.timeMs).toISOString();
  const empty = members === undefined ? { kind: 'nothing' } : { kind: 'members', members };
  const records: WriteRecord[] = [];
  for (let i = 0, at = 0; i < block.count; i++) {
    const length = at + 4 <= payload.byteLength ? view.getUint32(at, true) : 0;
    const zxid: Zxid = { epoch, counter: block.firstCounter + i };
    const what = payload.byteLength === 0 ? empty : describe(decodeCommand(payload, at + 4, length));
    records.push({ zxid: formatZxid(zxid), time, leader, ...what });
    at += 4 + length;
  }
  return records;
}

/** A member list on one line. During joint consensus, an arrow leads to the new voters. */
export function describeMemberList({ voters, members, removed }: MemberList): string {
  const each = members.map(
    ({ id, address }) => `${id}=${JSON.stringify(address)}${removed.includes(id) ? ' (leaving)' : ''}`,
  );
  return `voters ${voters.map((set) => set.join(',')).join(' -> ')}; ${each.join(', ')}`;
}

function describe(decoded: DecodedCommand | undefined): Omit<WriteRecord, 'zxid' | 'time' | 'leader'> {
  if (decoded === undefined) return { kind: 'malformed' };
  const { command, writeId } = decoded;
  const client = writeId && { clientId: writeId.clientId, requestId: writeId.requestId };
  return { kind: command.kind, ...pathOf(command), ...dataOf(command), ...client };
}

function pathOf(command: Command): { path?: string } {
  return 'path' in command ? { path: command.path } : {};
}

function dataOf(command: Command): { dataBytes?: number | null } {
  if ('value' in command) return { dataBytes: command.value.byteLength };
  return 'data' in command ? { dataBytes: command.data?.byteLength ?? null } : {};
}

function lineOf({ zxid, time, leader, kind, members, path, dataBytes, clientId, requestId }: WriteRecord): string {
  const size = dataBytes === undefined ? undefined : dataBytes === null ? 'null' : `${dataBytes} bytes`;
  const client = clientId === undefined ? undefined : `${clientId}#${requestId}`;
  const when = kind === 'nothing' || kind === 'members' ? '-'.padEnd(time.length) : time;
  const subject = path === undefined ? members && describeMemberList(members) : JSON.stringify(path);
  return [zxid, when, `leader ${leader}`, kind, subject, size, client].filter((part) => part !== undefined).join('  ');
}
