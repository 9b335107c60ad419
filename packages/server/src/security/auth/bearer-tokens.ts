import { createHash } from 'node:crypto';

/**
 * What the server keeps of a bearer token that a client presented: its hash, its verified claims,
 * or why it is invalid. Never the token itself.
 */
export type PresentedToken =
  | { readonly by: 'token'; readonly hash: string }
  | {
      readonly by: 'jwt';
      readonly subject: string;
      readonly expiresAtMs: number;
      /** The fingerprint of the key that signed the JWT. */
      readonly key: string;
    }
  | { readonly by: 'token' | 'jwt'; readonly problem: string };

const TOKEN_CHARS_MAX = 8192;

/**
 * Extracts the bearer token from an `authorization` header, or returns undefined if there is no
 * header. Another scheme yields an empty token, which `readToken` rejects, so that invalid
 * credentials are never treated as anonymous access.
 */
export function bearerOf(header: string | undefined): string | undefined {
  if (header === undefined) return undefined;
  return /^bearer /i.test(header) ? header.slice('bearer '.length).replace(/^ +/, '') : '';
}

/**
 * Chooses the header with the credentials for zkl. Behind a proxy with basic authentication, the
 * browser needs `authorization` for the proxy, so the console uses `zkl-authorization`. Without a
 * token it sends `none` there, and only then are the proxy's credentials ignored.
 */
export function authorizationOf(headers: {
  readonly authorization?: string | undefined;
  readonly 'zkl-authorization'?: unknown;
}): string | undefined {
  const { authorization, 'zkl-authorization': own } = headers;
  if (typeof own !== 'string') return authorization;
  if (own !== 'none') return own;
  return /^basic /i.test(authorization ?? '') ? undefined : authorization;
}

/**
 * Hashes a bearer token in the form that the policy uses, or returns why the token is malformed.
 */
export function readToken(text: string): PresentedToken {
  if (text.length <= TOKEN_CHARS_MAX && /^[!-~]+$/.test(text)) {
    return { by: 'token', hash: `sha256:${createHash('sha256').update(text).digest('hex')}` };
  }
  const problem = `A bearer token must have 1 to ${TOKEN_CHARS_MAX} visible ASCII characters; over HTTP, send it after "authorization: Bearer ".`;
  return { by: 'token', problem };
}

/** Whether a token has the three parts of a JWT. */
export function looksSigned(text: string): boolean {
  return text.split('.', 4).length === 3;
}
