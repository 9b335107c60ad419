import { cors } from '@connectrpc/connect';
import { isLoopback } from '../../options/members.js';
import { securityOf } from '../../security/tls/socket-security.js';
import type { HttpRequest, HttpResponse } from './http-types.js';
import type { RequestTarget } from './request-target.js';
import { TrustedHosts } from './trusted-hosts.js';

const ALLOWED_METHODS = cors.allowedMethods.join(', ');
const ALLOWED_HEADERS = cors.allowedHeaders.join(', ');
const EXPOSED_HEADERS = cors.exposedHeaders.join(', ');

/**
 * How long a browser may remember a preflight, in seconds: two hours, the most that any of them
 * does.
 */
const PREFLIGHT_MAX_AGE_S = '7200';

/** Options of `BrowserGuard`. */
export interface BrowserGuardOptions {
  /** Origins; `loopback` for all of this machine; `*` for any. */
  readonly corsAllowedOrigins: readonly string[];
  /** Names of this server beside those that are known to be private. */
  readonly hosts: readonly string[];
}

/**
 * What a page in a browser may do. A page of an origin that is not allowed is refused outright, not
 * only kept from reading the answer: otherwise any page that somebody opens could write to a server
 * on their own machine.
 *
 * Programs are let in by whatever name they use: they need no browser to be lied to. Only of a GET
 * it cannot be told whether a page made it, for to its own host a page sends it without an origin.
 */
export class BrowserGuard {
  readonly #origins: readonly string[];
  readonly #hosts: TrustedHosts;

  constructor({ corsAllowedOrigins, hosts }: BrowserGuardOptions) {
    this.#origins = corsAllowedOrigins;
    // A page that may call from anywhere may do so from its own host too: behind a proxy it has the
    // server's address.
    const ofOrigins = corsAllowedOrigins.map((origin) => (URL.canParse(origin) ? new URL(origin).hostname : origin));
    this.#hosts = new TrustedHosts([...hosts, ...ofOrigins.filter((host) => host !== 'loopback')]);
  }

  /**
   * `pass`: go on, the headers are set; or it is no request of a page at all. `done`: answered, a
   * preflight or a refusal.
   *
   * @param isRead - Whether the request, as a GET, would be answered with what clients keep here.
   */
  handle(request: HttpRequest, response: HttpResponse, target: RequestTarget, isRead: boolean): 'pass' | 'done' {
    const { origin } = request.headers;
    const host = hostOf(target.authority);
    if (origin === undefined) {
      const problem = isRead && request.method !== 'POST' ? this.#problemOfRead(request, host) : undefined;
      return problem === undefined ? 'pass' : refuse(response, problem);
    }
    if (!this.#isAllowed(origin)) {
      const isOwn = host !== undefined && isSameHost(origin, target.authority, securityOf(request.socket).encrypted);
      if (!isOwn) return refuse(response, `pages of ${origin} may not call this server: see corsAllowedOrigins`);
      if (!this.#hosts.has(host)) return refuse(response, foreignHost(host));
    }
    response.setHeader('access-control-allow-origin', origin);
    response.setHeader('vary', 'origin, access-control-request-headers');
    response.setHeader('access-control-expose-headers', EXPOSED_HEADERS);
    // An answer holds what anybody wrote: it is never a script, nor a page.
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

  /** For an image or a link a browser sends no origin, but it does show the user's certificate. */
  #problemOfRead(request: HttpRequest, host: string | undefined): string | undefined {
    const site = request.headers['sec-fetch-site'];
    if (site === 'cross-site' || site === 'same-site') {
      return 'a page of another origin has asked without naming it: nothing was read. Use fetch, and see corsAllowedOrigins';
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
 * What a client adds of its own, such as a token or the id of a trace, harms nobody: gRPC-Web asks
 * for it to be let in.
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
  return `"${host}" is not known as a name of this server, and a page in a browser could have asked: nothing was read. Add the name to allowedHosts, or use POST, or the server's address`;
}

/** Undefined when it is no host. */
function hostOf(authority: string | undefined): string | undefined {
  return authority !== undefined && URL.canParse(`http://${authority}`)
    ? new URL(`http://${authority}`).hostname
    : undefined;
}

/**
 * Whether a page came from where it asks now. TLS may end before this server, so in clear text
 * both schemes are its own.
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
  // Of other protocols the URL parser leaves the host as it was written.
  return (protocol === 'http:' || protocol === 'https:') && isLoopback(hostname.replace(/^\[(.*)\]$/, '$1'));
}
