import { isIP } from 'node:net';
import { MEMBERS_MAX, SERVER_ID_MAX, type ServerId } from '@zkl/consensus';
import { mayHoldSecret } from '@zkl/wire/internal';

/** The address at which peers and clients reach a server. */
export interface MemberAddress {
  /** A host name or an IP address. An IPv6 address has no brackets. */
  readonly host: string;
  /** 1 .. 65,535, or 0 (any free port) in a single-server cluster. */
  readonly port: number;
}

/** The addresses of a cluster's servers, by server id. */
export type Members = ReadonlyMap<ServerId, MemberAddress>;

/**
 * Parses members from `1=host:port,2=host:port`, from an object or Map of id to `host:port`, or
 * from an array of `id=host:port`. Throws an Error for a duplicate or malformed id or address, and
 * for too many members.
 */
export function parseMembers(value: unknown): Members {
  const members = new Map<ServerId, MemberAddress>();
  const owners = new Map<string, ServerId>();
  for (const [index, [key, address]] of entriesOf(value).entries()) {
    const id = parseServerId(key, index);
    if (members.has(id)) throw new Error(`server ${id} is listed twice`);
    const parsed = parseListedAddress(address, index);
    const name = formatAddress(parsed);
    const owner = owners.get(name);
    if (owner !== undefined) throw new Error(`servers ${owner} and ${id} have the same address ${name}`);
    members.set(id, parsed);
    owners.set(name, id);
  }
  if (members.size === 0) throw new Error('the member list is empty');
  if (members.size > MEMBERS_MAX)
    throw new Error(`the member list has ${members.size} servers, but the maximum is ${MEMBERS_MAX}`);
  return new Map([...members].sort(([a], [b]) => a - b));
}

function entriesOf(value: unknown): readonly (readonly [unknown, unknown])[] {
  if (typeof value === 'string') {
    // Ignore empty entries: generated lists often have a trailing comma.
    return value
      .split(',')
      .filter((entry) => entry.trim() !== '')
      .map(splitEntry);
  }
  if (Array.isArray(value))
    return value.map((entry, index) => splitEntry(typeof entry === 'string' ? entry : '', index));
  if (value instanceof Map) return [...value];
  if (typeof value === 'object' && value !== null) return Object.entries(value);
  throw new Error('expected a string like 1=host:port,2=host:port, or a map of id to host:port');
}

/** Names an invalid entry by its text, or by its position if it could hold a secret. */
function nameEntry(text: string, index: number): string {
  return mayHoldSecret(text) ? `entry ${index + 1}` : `"${text}"`;
}

function splitEntry(text: string, index: number): readonly [string, string] {
  const at = text.indexOf('=');
  if (at < 0) throw new Error(`${nameEntry(text.trim(), index)} is not of the form id=host:port`);
  return [text.slice(0, at).trim(), text.slice(at + 1).trim()];
}

function parseServerId(value: unknown, index: number): ServerId {
  const text = String(value);
  const id = /^[1-9]\d{0,4}$/.test(text) ? Number(text) : 0;
  if (id < 1 || id > SERVER_ID_MAX)
    throw new Error(`${nameEntry(text, index)} is not a server id: expected an integer, 1 .. ${SERVER_ID_MAX}`);
  return id;
}

/**
 * Parses `host:port`, `[::1]:port`, or an object with `host` and `port`. Throws an Error if the
 * address is malformed.
 */
export function parseAddress(value: unknown): MemberAddress {
  return parseListedAddress(value, 0);
}

/** Like {@link parseAddress}, for the entry of a list at `index`. */
export function parseListedAddress(value: unknown, index: number): MemberAddress {
  if (typeof value === 'object' && value !== null && 'host' in value && 'port' in value) {
    return parseListedAddress(formatAddress({ host: String(value.host), port: Number(value.port) }), index);
  }
  const text = typeof value === 'string' ? value.trim() : '';
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^\s:[\]/]+)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3] ?? Number.NaN);
  const host = match?.[1] ?? match?.[2];
  if (host === undefined || !(port <= 65_535)) {
    throw new Error(
      `${nameEntry(String(value), index)} is not an address: expected host:port, with a port of 0 .. 65535 and an IPv6 host in brackets`,
    );
  }
  return { host, port };
}

/** Formats an address as `host:port`, with an IPv6 host in brackets. */
export function formatAddress(address: MemberAddress): string {
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}

/** The id of the member at `address`, if there is one. Host names are not case-sensitive. */
export function memberAt(members: Members, address: MemberAddress): ServerId | undefined {
  const wanted = formatAddress(address).toLowerCase();
  return [...members].find(([, other]) => formatAddress(other).toLowerCase() === wanted)?.[0];
}

/** The ids of the members, in ascending order. */
export function idsOf(members: Members): ServerId[] {
  return [...members.keys()].sort((a, b) => a - b);
}

/** True for names and addresses that only this machine can reach. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || (host.startsWith('127.') && isIP(host) === 4);
}
