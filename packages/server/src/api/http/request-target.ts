import type { HttpRequest } from './http-types.ts';

/** The path and host that an HTTP request addresses. */
export interface RequestTarget {
  /** The URL path without the query string. */
  readonly path: string;
  /** Host and port as the client sent them; undefined if it sent none, which HTTP/1.0 allows. */
  readonly authority: string | undefined;
}

/**
 * Extracts path and authority from a request. If the request line has an absolute URL, as requests
 * to proxies do, that URL overrides the `Host` header (RFC 9112, 3.2.2).
 */
export function targetOf({ url = '', headers }: HttpRequest): RequestTarget {
  const whole = url.startsWith('/') || !URL.canParse(url) ? undefined : new URL(url);
  const path = whole?.pathname ?? url.split('?', 1)[0] ?? '';
  const authority = whole?.host ?? (headers[':authority'] as string | undefined) ?? headers.host;
  return { path, authority: authority === '' ? undefined : authority };
}
