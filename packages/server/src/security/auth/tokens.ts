import { createHash } from 'node:crypto';

/** What is kept of a token that was shown. The token itself is not. */
export type ShownToken =
  | { readonly by: 'token'; readonly hash: string }
  | {
      readonly by: 'jwt';
      readonly subject: string;
      readonly expiresAtMs: number;
      /** The fingerprint of the key that signed it. */
      readonly key: string;
    }
  | { readonly by: 'token' | 'jwt'; readonly problem: string };

const TOKEN_CHARS_MAX = 8192;

/**
 * The token of an `authorization` header; undefined without a header. Any other scheme gives a
 * token that `readToken` refuses: wrong credentials never make `anyone`.
 */
export function bearerOf(header: string | undefined): string | undefined {
  if (header === undefined) return undefined;
  return /^bearer /i.test(header) ? header.slice('bearer '.length).replace(/^ +/, '') : '';
}

/** The hash of a token, as a policy has it, or why the text is no token. */
export function readToken(text: string): ShownToken {
  if (text.length <= TOKEN_CHARS_MAX && /^[!-~]+$/.test(text)) {
    return { by: 'token', hash: `sha256:${createHash('sha256').update(text).digest('hex')}` };
  }
  const problem = `A token has 1 to ${TOKEN_CHARS_MAX} visible ASCII characters; over HTTP it follows "authorization: Bearer ".`;
  return { by: 'token', problem };
}

/** Whether a token has the three parts of a JWT. */
export function looksSigned(text: string): boolean {
  return text.split('.', 4).length === 3;
}
