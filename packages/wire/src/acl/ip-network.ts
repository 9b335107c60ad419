/**
 * IP addresses and networks in CIDR notation. Replicas must agree on every input whatever their
 * version of Node.js, so `node:net` is not used.
 */

/** Eight groups of 16 bits. An IPv4 address has its IPv4-mapped IPv6 form, `::ffff:a.b.c.d`. */
export type Address = readonly number[];

export interface Network {
  readonly groups: Address;
  readonly prefixBits: number;
}

const GROUPS = 8;
const ADDRESS_BITS = 128;
const IPV4_MAPPED_PREFIX = [0, 0, 0, 0, 0, 0xffff];
const IPV4_MAPPED_BITS = 96;
/** The length of the longest IPv6 address with a prefix length. */
const NETWORK_CHARS_MAX = 49;

/** Parses `address` or `address/bits`. Returns undefined if the text is malformed. */
export function parseNetwork(text: string): Network | undefined {
  if (text.length > NETWORK_CHARS_MAX) return undefined;
  const [address = '', bits, ...rest] = text.split('/');
  const groups = parseAddress(address);
  if (groups === undefined || rest.length > 0) return undefined;
  if (bits === undefined) return { groups, prefixBits: ADDRESS_BITS };
  const prefixBits = Number(bits) + (address.includes(':') ? 0 : IPV4_MAPPED_BITS);
  return /^\d{1,3}$/.test(bits) && prefixBits <= ADDRESS_BITS ? { groups, prefixBits } : undefined;
}

/** Parses a socket's address, ignoring a zone such as `%eth0`. Undefined if it is malformed. */
export function parseSocketAddress(text: string): Address | undefined {
  return parseAddress(text.slice(0, NETWORK_CHARS_MAX).split('%', 1)[0]!);
}

/** An IPv4 address, also in its mapped form, is in no IPv6 network, not even in `::/0`. */
export function isInNetwork(address: Address, network: Network): boolean {
  const isIpv4 = IPV4_MAPPED_PREFIX.every((group, i) => address[i] === group);
  if (isIpv4 && network.prefixBits < IPV4_MAPPED_BITS) return false;
  return network.groups.every((group, i) => {
    const ignoredBits = Math.min(16, Math.max(0, 16 * (i + 1) - network.prefixBits));
    return group >> ignoredBits === address[i]! >> ignoredBits;
  });
}

function parseAddress(text: string): Address | undefined {
  if (!text.includes(':')) {
    const groups = parseIpv4(text);
    return groups && [...IPV4_MAPPED_PREFIX, ...groups];
  }
  const [before = '', after, ...rest] = text.split('::');
  const head = parseGroups(before, after === undefined);
  const tail = parseGroups(after ?? '', true);
  if (head === undefined || tail === undefined || rest.length > 0) return undefined;
  const omitted = GROUPS - head.length - tail.length;
  if (after === undefined ? omitted !== 0 : omitted < 1) return undefined;
  return [...head, ...new Array<number>(omitted).fill(0), ...tail];
}

/** @param isAtEnd - Whether the text ends the address, and so may end in dotted decimal form. */
function parseGroups(text: string, isAtEnd: boolean): number[] | undefined {
  const parts = text === '' ? [] : text.split(':');
  const dotted = isAtEnd && text.includes('.') ? parseIpv4(parts.pop()!) : [];
  if (dotted === undefined || !parts.every((part) => /^[\da-f]{1,4}$/i.test(part))) return undefined;
  return [...parts.map((part) => parseInt(part, 16)), ...dotted];
}

function parseIpv4(text: string): number[] | undefined {
  if (!/^\d{1,3}(?:\.\d{1,3}){3}$/.test(text)) return undefined;
  const [a = 0, b = 0, c = 0, d = 0] = text.split('.').map(Number);
  return Math.max(a, b, c, d) <= 255 ? [(a << 8) | b, (c << 8) | d] : undefined;
}
