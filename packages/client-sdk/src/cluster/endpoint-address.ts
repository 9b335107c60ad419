import { badArguments, show } from '../options/validate.js';
import { isClusterName, serviceNameOf } from './service-name.js';

/** The longest endpoint that is looked at. */
const ENDPOINT_CHARS_MAX = 512;

/** Where a server is found, in one form. */
export interface EndpointAddress {
  /** As shown to people: `host:port`, or the URL where it says more. */
  readonly address: string;
  /** `http://host:port` or `https://host:port`, with the path if there is one, without a slash at the end. */
  readonly url: string;
  /** DNS tells at each connection which servers it stands for. */
  readonly isClusterName?: true;
}

/**
 * Reads `host:port`, `[ipv6]:port`, or a URL of `http:` or `https:`.
 *
 * @param protocol - What is spoken to a `host:port`.
 * @returns Undefined when it is malformed.
 */
export function parseEndpoint(given: string, protocol: 'http:' | 'https:' = 'http:'): EndpointAddress | undefined {
  // Lists have it around their commas, and files at their ends.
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

/** Reads an endpoint that a caller gave. @throws {@link BadArgumentsError} when it is malformed. */
export function requireEndpoint(text: unknown, protocol?: 'http:' | 'https:'): EndpointAddress {
  if (typeof text === 'string' && isClusterName(text.trim())) return requireClusterName(text.trim(), protocol);
  const parsed = typeof text === 'string' ? parseEndpoint(text, protocol) : undefined;
  if (parsed !== undefined) return parsed;
  throw badArguments(
    `${show(text)} is not an endpoint`,
    'Use host:port, [ipv6]:port, http://host:port or https://host:port',
  );
}

/** Reads `zkl+srv://name`. @throws {@link BadArgumentsError} when it is malformed. */
function requireClusterName(text: string, protocol = 'http:'): EndpointAddress {
  const service = serviceNameOf(text);
  const spoken = /^zkls/i.test(text) ? 'https:' : protocol;
  // The port is that of each server, and this one is never used.
  if (service !== undefined) return { address: text, url: `${spoken}//${service}:80`, isClusterName: true };
  throw badArguments(
    `${show(text)} is not a valid SRV name`,
    'Use zkl+srv://name without a port: the SRV records contain the ports',
  );
}
