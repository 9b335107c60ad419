import { MEMBERS_MAX } from '@zkl/consensus';
import {
  formatAddress,
  parseListedAddress,
  parseMembers,
  type MemberAddress,
  type Members,
} from './parse-member-addresses.ts';
import { boolean, parsed } from './option-kinds.ts';

/** The options that name the cluster's servers, and this server's place among them. */
export const memberOptions = {
  members: parsed<
    | string
    | readonly string[]
    | Readonly<Record<string, string>>
    | ReadonlyMap<number, string | { host: string; port: number }>,
    Members
  >(parseMembers, {
    kind: 'members',
    allowed: `1=host:port,2=host:port,... or a map of id to host:port; 1 .. ${MEMBERS_MAX} servers, each id and each address once`,
    doc: 'The initial members of the cluster, with the addresses at which peers and clients reach them. The ids must be the same on every server. Needs no edit when servers join or leave.',
    fallback: 'only this server, unless `join` is set',
  }),
  join: parsed<string | readonly (string | MemberAddress)[], readonly MemberAddress[]>(parseJoin, {
    kind: 'list',
    allowed: `host:port,host:port,...; at most ${MEMBERS_MAX}`,
    doc: 'Addresses of servers of a running cluster that this server joins. It gets an id from the leader, and never bootstraps a cluster. Needs a peer secret.',
    fallback: 'none',
  }),
  advertise: parsed<string | MemberAddress, MemberAddress>(parseReachable, {
    kind: 'text',
    allowed: 'host:port',
    doc: 'The address at which peers and clients reach this server. A server that `members` does not list at this address joins the cluster, or changes its address if it has an id.',
    fallback: "this server's address in `members`, else `host` and `port`",
  }),
  observer: boolean(false, 'Never promote this server to a voter. It replicates the data and serves clients.'),
};

/** True for a host that means "all interfaces", which no other machine can connect to. */
export function isWildcard(host: string): boolean {
  return host === '*' || /^[0.:]+$/.test(host);
}

function parseJoin(value: unknown): MemberAddress[] {
  const entries: unknown = typeof value === 'string' ? value.split(',').filter((entry) => entry.trim() !== '') : value;
  if (!Array.isArray(entries) || entries.length > MEMBERS_MAX) throw new Error('expected a list of addresses');
  return entries.map(parseReachable);
}

function parseReachable(value: unknown, index = 0): MemberAddress {
  const address = parseListedAddress(value, index);
  if (!isWildcard(address.host) && address.port !== 0) return address;
  throw new Error(`no server can connect to ${formatAddress(address)}: give a specific host and port`);
}
