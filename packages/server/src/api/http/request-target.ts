import type { HttpRequest } from './http-types.js';

/** What a request asks for, and of whom. */
export interface RequestTarget {
  /** Without the query. */
  readonly path: string;
  /** Host and port as the client wrote them; undefined where it named none, as HTTP/1.0 allows. */
  readonly authority: string | undefined;
}

/**
 * Also of a request that names the whole address, as clients of proxies do: then what stands there
 * counts, and not the header `Host` (RFC 9112, 3.2.2).
 */
export function targetOf({ url = '', headers }: HttpRequest): RequestTarget {
  const whole = url.startsWith('/') || !URL.canParse(url) ? undefined : new URL(url);
  const path = whole?.pathname ?? url.split('?', 1)[0] ?? '';
  const authority = whole?.host ?? (headers[':authority'] as string | undefined) ?? headers.host;
  return { path, authority: authority === '' ? undefined : authority };
}
