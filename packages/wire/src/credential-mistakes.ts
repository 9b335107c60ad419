/**
 * Names the ways in which a PEM file or a bearer token gets damaged on its way through env files,
 * JSON, Kubernetes Secrets and CI variables. Callers ask only after they have refused the text, so
 * a token that merely looks damaged stays valid. No result quotes any part of the text.
 */

const BASE64_DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
/** Enough for a PEM header after a comment, and it limits the work for each refused token. */
const DECODED_DIGITS_MAX = 1_024;
/** A PEM header or its base64, a token of `zkl auth token` or its base64, or a JWT. */
const CREDENTIAL = /-----BEGIN |LS0tLS1CRUdJT|\bzkl_[\w-]{43}|\bemtsX[\w+/]{57}|\beyJ[\w-]+\.eyJ/;

const IN_QUOTES = 'it is in quotes: remove them';
const IN_BASE64 = 'it is encoded in base64: decode it with `base64 -d`';

/** Why a PEM text has no usable block. Undefined if no common mistake explains it. */
export function pemMistake(text: string): string | undefined {
  if (/-----(?:\\+[rn])+/.test(text))
    return 'it has \\n in place of its line breaks: replace them, and remove any quotes around it';
  const isQuoted = /["'`]\s*-----BEGIN /.test(text);
  if (/-----BEGIN [A-Z0-9 ]+----- *[A-Za-z0-9+/]/.test(text))
    return `it is ${isQuoted ? 'in quotes, and ' : ''}on one line: restore its line breaks, which a shell removes from an unquoted variable`;
  if (isQuoted) return IN_QUOTES;
  const decoded = decodeBase64(text);
  if (decoded?.includes('-----BEGIN ')) return IN_BASE64;
  // Certificates and keys are DER sequences, whose first byte is the code of "0".
  return decoded?.startsWith('0') ? 'it is base64 without the lines -----BEGIN and -----END: add them' : undefined;
}

/** Why a text is not the token that was meant. Undefined if no common mistake explains it. */
export function tokenMistake(text: string): string | undefined {
  if (text.includes('-----BEGIN ')) return 'it is a certificate or a key: are the files swapped?';
  if (/^(?:export )?\w{0,40}TOKEN\w{0,40}=[^=]/.test(text)) return 'it starts with the name of a variable: remove that';
  if (/^(["'`]).*\1[,;]?$|^[\u2018\u201c]|^\xe2\x80[\x98\x9c]/s.test(text)) return IN_QUOTES;
  if (/^(?:authorization: *)?bearer\s/i.test(text)) return 'it starts with "Bearer": remove that';
  if (/\\[rn]$/.test(text)) return 'it ends with \\n in place of a line break: remove that';
  if (/^sha256:[\da-f]{64}$/.test(text)) return 'it is the hash from the policy: use the token itself';
  if (/^[!-~]{8,}\s*$/.test(decodeBase64(text) ?? '')) return IN_BASE64;
  return /[\r\n]/.test(text) ? 'it has several lines: keep only the token' : undefined;
}

/**
 * Why a file cannot be opened, if its name is a credential. The caller must then print neither the
 * name nor the error of the file system, which repeats it.
 */
export function pathMistake(path: string): string | undefined {
  return CREDENTIAL.test(path) ? 'it is a certificate, a key or a token, not a path: save it in a file' : undefined;
}

/** The start of the decoded text, without UTF-16's zeros. Undefined if it is not base64. */
function decodeBase64(text: string): string | undefined {
  const digits = /^["']?([A-Za-z0-9+/]{16,})={0,2}["']?$/.exec(text.replaceAll(/\s/g, ''))?.[1];
  if (digits === undefined) return undefined;
  const bytes: number[] = [];
  let [bits, bitCount] = [0, 0];
  for (const digit of digits.slice(0, DECODED_DIGITS_MAX)) {
    bits = (bits << 6) | BASE64_DIGITS.indexOf(digit);
    bitCount += 6;
    if (bitCount < 8) continue;
    bitCount -= 8;
    bytes.push((bits >> bitCount) & 0xff);
  }
  return String.fromCharCode(...bytes.filter((byte) => byte !== 0));
}
