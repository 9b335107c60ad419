import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { cors } from '@connectrpc/connect';
import { isLoopback } from '../../options/parse-member-addresses.ts';
import { securityOf } from '../../security/tls/socket-security.ts';
import type { HttpRequest, HttpResponse } from './http-types.ts';
import type { RequestTarget } from './request-target.ts';
import type { Membership } from '../../replica/membership.ts';

const ALLOWED_METHODS = cors.allowedMethods.join(', ');
const ALLOWED_HEADERS = cors.allowedHeaders.join(', ');
const EXPOSED_HEADERS = cors.exposedHeaders.join(', ');

/**
 * How long a browser may cache a CORS preflight response, in seconds. Chromium allows two hours at
 * most.
 */
const PREFLIGHT_MAX_AGE_S = '7200';

/** Options of `BrowserGuard`. */
export interface BrowserGuardOptions {
  /** Allowed origins. `loopback` allows all origins on this machine, and `*` allows any. */
  readonly corsAllowedOrigins: readonly string[];
  /**
   * Host names of this server, in addition to the private names that `TrustedHosts` always accepts.
   */
  readonly hosts: readonly string[];
  /** The cluster's members, whose host names are trusted too. */
  readonly membership?: Pick<Membership, 'members' | 'onChange'>;
}

/**
 * Protects the server from web pages: CORS, cross-site requests and DNS rebinding. A request from
 * an origin that is not allowed is rejected outright. Merely hiding the response, as plain CORS
 * does, would let any page that a user opens write to a server on the user's machine.
 *
 * Other clients may use any host name, since they can connect directly anyway. The exception is a
 * GET that reads data: a browser sends a same-origin GET without `Origin`, so its host must be
 * trusted.
 */
export class BrowserGuard {
  readonly #origins: readonly string[];
  #hosts: TrustedHosts;

  constructor({ corsAllowedOrigins, hosts, membership }: BrowserGuardOptions) {
    this.#origins = corsAllowedOrigins;
    // Trust the hosts of the allowed origins too: behind a reverse proxy, such a page and the
    // server share a host name.
    const ofOrigins = corsAllowedOrigins.map((origin) => (URL.canParse(origin) ? new URL(origin).hostname : origin));
    const fixed = [...hosts, ...ofOrigins.filter((host) => host !== 'loopback')];
    const trusted = (): TrustedHosts =>
      new TrustedHosts([...fixed, ...[...(membership?.members.values() ?? [])].map(({ host }) => host)]);
    this.#hosts = trusted();
    membership?.onChange(() => (this.#hosts = trusted()));
  }

  /**
   * Checks a request. Returns `pass` if the caller should serve it; any CORS headers are then set.
   * Returns `done` if a preflight response or a rejection was sent.
   *
   * @param isRead - True if a GET of this path would return stored data.
   */
  handle(request: HttpRequest, response: HttpResponse, target: RequestTarget, isRead: boolean): 'pass' | 'done' {
    const { origin } = request.headers;
    if (origin === undefined) {
      const isChecked = isRead && request.method !== 'POST';
      const problem = isChecked ? this.#problemOfRead(request, hostOf(target.authority)) : undefined;
      return problem === undefined ? 'pass' : refuse(response, problem);
    }
    const problem = this.problemOfOrigin(origin, target.authority, request.socket);
    if (problem !== undefined) return refuse(response, problem);
    response.setHeader('access-control-allow-origin', origin);
    response.setHeader('vary', 'origin, access-control-request-headers');
    response.setHeader('access-control-expose-headers', EXPOSED_HEADERS);
    // Responses contain data that any client may have written, so a browser must never interpret
    // one as a script or a page.
    response.setHeader('x-content-type-options', 'nosniff');
    if (request.method !== 'OPTIONS') return 'pass';
    response.writeHead(204, {
      'access-control-allow-methods': ALLOWED_METHODS,
      'access-control-allow-headers': allowedHeaders(request.headers['access-control-request-headers']),
      'access-control-max-age': PREFLIGHT_MAX_AGE_S,
    });
    response.end();
    return 'done';
  }

  /** Returns why a request from a web page of `origin` is rejected, if it is. */
  problemOfOrigin(origin: string, authority: string | undefined, socket: object): string | undefined {
    if (this.#isAllowed(origin)) return undefined;
    const host = hostOf(authority);
    if (host === undefined || !isSameHost(origin, authority, securityOf(socket).encrypted))
      return `web pages from ${origin} may not call this server: add the origin to corsAllowedOrigins`;
    return this.#hosts.has(host) ? undefined : foreignHost(host);
  }

  /** Checks a request for a static file. A link on any page may lead to one. */
  handleFile(response: HttpResponse, target: RequestTarget): 'pass' | 'done' {
    const host = hostOf(target.authority);
    return host === undefined || this.#hosts.has(host) ? 'pass' : refuse(response, foreignHost(host));
  }

  /**
   * Returns why a GET without `Origin` is rejected, if it is. For an image or a link, a browser
   * sends no origin but does present the user's client certificate.
   */
  #problemOfRead(request: HttpRequest, host: string | undefined): string | undefined {
    const site = request.headers['sec-fetch-site'];
    if (site === 'cross-site' || site === 'same-site') {
      return 'a cross-origin browser request without an Origin header was rejected: nothing was read. Use fetch(), and list the origin in corsAllowedOrigins';
    }
    return host === undefined || this.#hosts.has(host) ? undefined : foreignHost(host);
  }

  #isAllowed(origin: string): boolean {
    return this.#origins.some(
      (allowed) => allowed === '*' || allowed === origin || (allowed === 'loopback' && isLoopbackOrigin(origin)),
    );
  }
}

/**
 * Lists the headers that a preflight allows, including all that the page asks for. Extra headers
 * such as a bearer token or a trace id are harmless, and gRPC-Web requires them to be allowed.
 */
function allowedHeaders(asked: string | undefined): string {
  const names = asked?.split(',').map((name) => name.trim()) ?? [];
  return [ALLOWED_HEADERS, ...names.filter((name) => /^[\w-]+$/.test(name))].join(', ');
}

function refuse(response: HttpResponse, message: string): 'done' {
  response.writeHead(403, { 'content-type': 'application/json', 'x-content-type-options': 'nosniff' });
  response.end(JSON.stringify({ code: 'permission_denied', message }));
  return 'done';
}

function foreignHost(host: string): string {
  return `"${host}" is not a known host name of this server, so the request was rejected to prevent DNS rebinding: nothing was read. Add the name to allowedHosts, use POST, or use the server's IP address`;
}

/**
 * Extracts the host name from `host:port`. Returns undefined if the authority is missing or
 * invalid.
 */
function hostOf(authority: string | undefined): string | undefined {
  return authority !== undefined && URL.canParse(`http://${authority}`)
    ? new URL(`http://${authority}`).hostname
    : undefined;
}

/**
 * True if the page's origin is the host that it is calling. A proxy may terminate TLS in front of
 * this server, so a cleartext request matches both `http` and `https`.
 */
function isSameHost(origin: string, authority: string | undefined, isEncrypted: boolean): boolean {
  return (isEncrypted ? ['https'] : ['http', 'https']).some((scheme) => {
    const own = `${scheme}://${authority}`;
    return URL.canParse(own) && new URL(own).origin === origin;
  });
}

function isLoopbackOrigin(origin: string): boolean {
  if (!URL.canParse(origin)) return false;
  const { protocol, hostname } = new URL(origin);
  // Only for http and https does the URL parser normalise the host name, so only those are
  // compared.
  return (protocol === 'http:' || protocol === 'https:') && isLoopback(hostname.replace(/^\[(.*)\]$/, '$1'));
}

/**
 * Domain suffixes that the public DNS will never resolve (RFC 6761, RFC 8375, ICANN's `internal`),
 * and those of Kubernetes services.
 */
const PRIVATE_SUFFIXES = ['.localhost', '.internal', '.home.arpa', '.test', '.svc', '.cluster.local'];

/**
 * The host names that are safe from DNS rebinding, because no outsider controls their DNS records.
 * In that attack, the owner of a web page points the page's own host name at this server. The
 * browser then treats the server as the page's origin, and lets the page read from it.
 */
class TrustedHosts {
  readonly #names: ReadonlySet<string>;
  readonly #suffixes: readonly string[];
  readonly #isOpen: boolean;

  /**
   * @param allowed - Host names. `.example.org` matches all its subdomains, and `*` matches any
   *   name.
   */
  constructor(allowed: Iterable<string>) {
    const names = [...allowed].map(normalized);
    this.#isOpen = names.includes('*');
    this.#names = new Set([...names, normalized(hostname())]);
    this.#suffixes = [...PRIVATE_SUFFIXES, ...names.filter((name) => name.startsWith('.'))];
  }

  /** @param host - A name or IP address without a port. An IPv6 address may be in brackets. */
  has(host: string): boolean {
    const name = normalized(host);
    if (this.#isOpen || isIP(name) !== 0 || this.#names.has(name)) return true;
    // A name without a dot is local to this machine or network, such as `localhost` or a Docker
    // Compose service.
    return name !== '' && (!name.includes('.') || this.#suffixes.some((suffix) => name.endsWith(suffix)));
  }
}

/** Lowercases a host name, and strips IPv6 brackets and a trailing dot. */
function normalized(host: string): string {
  return host
    .toLowerCase()
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/(?<=[^.])\.$/, '');
}
