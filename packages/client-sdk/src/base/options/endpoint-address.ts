import { mayHoldSecret } from '@zkl/wire/internal';
import { badArguments, describeValue } from './validate.ts';
import { isClusterName, serviceNameOf } from './srv-record-name.ts';

/** The maximum length of an endpoint. */
const ENDPOINT_CHARS_MAX = 512;

/** The normalised address of a server. */
export interface EndpointAddress {
  /** The form for messages: `host:port`, or the URL if it has TLS or a path. */
  readonly address: string;
  /** `http://host:port` or `https://host:port`, with any path but without a trailing slash. */
  readonly url: string;
  /** An SRV name, which is resolved again for each connection. */
  readonly isClusterName?: true;
}

/**
 * Parses `host:port`, `[ipv6]:port`, or an `http:` or `https:` URL.
 *
 * @param protocol - The protocol for a plain `host:port`.
 * @returns Undefined if the address is malformed.
 */
export function parseEndpoint(given: string, protocol: 'http:' | 'https:' = 'http:'): EndpointAddress | undefined {
  // Allow white space, which lists have around commas and files have at the end.
  const text = given.trim();
  if (text.length > ENDPOINT_CHARS_MAX || /\s/.test(text)) return undefined;
  const isUrl = /^https?:\/\//.test(text);
  if (!isUrl && !/^(?:\[[0-9a-fA-F:.]+\]|[^[\]:/?#@]+):\d{1,5}$/.test(text)) return undefined;
  let url: URL;
  try {
    url = new URL(isUrl ? text : `${protocol}//${text}`);
  } catch {
    return undefined;
  }
  if (url.hostname === '' || url.username !== '' || url.password !== '' || url.search !== '' || url.hash !== '')
    return undefined;
  const port = url.port === '' ? (url.protocol === 'https:' ? '443' : '80') : url.port;
  if (port === '0') return undefined;
  const hostPort = `${url.hostname}:${port}`;
  const path = url.pathname.replace(/\/+$/, '');
  const whole = `${url.protocol}//${hostPort}${path}`;
  return { address: url.protocol === 'http:' && path === '' ? hostPort : whole, url: whole };
}

/**
 * Names an invalid address in an error: by its text, or by its position if the list could hold a
 * secret. A password with a comma spreads over several entries, so all of them count.
 */
export function nameAddress(list: readonly unknown[], index = 0): string {
  const address = list[index];
  if (typeof address !== 'string' || !list.some((each) => typeof each === 'string' && mayHoldSecret(each)))
    return describeValue(address);
  const server = /^[^=]*(@[\w.-]+:\d{1,5})$/.exec(address)?.[1];
  return `Address ${index + 1}${server === undefined ? '' : ` (…${server})`}`;
}

/** Parses an entry of a list of endpoints. @throws {@link BadArgumentsError} if it is malformed. */
export function requireEndpoint(
  list: readonly unknown[],
  index: number,
  protocol?: 'http:' | 'https:',
): EndpointAddress {
  const text = list[index];
  if (typeof text === 'string' && isClusterName(text.trim()))
    return requireClusterName(text.trim(), nameAddress(list, index), protocol);
  const parsed = typeof text === 'string' ? parseEndpoint(text, protocol) : undefined;
  if (parsed !== undefined) return parsed;
  throw badArguments(
    `${nameAddress(list, index)} is not an endpoint`,
    'Use host:port, [ipv6]:port, http://host:port or https://host:port',
  );
}

/** Reads `zkl+srv://name`. @throws {@link BadArgumentsError} when it is malformed. */
function requireClusterName(text: string, name: string, protocol = 'http:'): EndpointAddress {
  const service = serviceNameOf(text);
  const spoken = /^zkls/i.test(text) ? 'https:' : protocol;
  // The port 80 is a placeholder: the SRV records supply the real ports.
  if (service !== undefined) return { address: text, url: `${spoken}//${service}:80`, isClusterName: true };
  throw badArguments(
    `${name} is not a valid SRV name`,
    'Use zkl+srv://name without a port: the SRV records contain the ports',
  );
}
