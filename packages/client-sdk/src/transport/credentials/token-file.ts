import { pathHint } from '@zkl/wire/internal';
import { badArguments, onlyKnown } from '../../base/options/validate.ts';
import { requireToken } from './token-source.ts';

/** Replaces `tokenFile` with a `token` that reads the file. @throws {@link BadArgumentsError} */
export function withTokenOfFile(credentials: unknown): unknown {
  if (typeof credentials !== 'object' || credentials === null) return credentials;
  onlyKnown('credentials', credentials, ['token', 'tokenFile', 'clearText']);
  const { tokenFile, ...rest } = credentials as { tokenFile?: unknown; token?: unknown };
  if (tokenFile === undefined) return rest;
  if (rest.token !== undefined) throw badArguments('credentials has both token and tokenFile', 'Pass only one of them');
  if (typeof tokenFile !== 'string')
    throw badArguments('credentials.tokenFile is not a string', 'Pass the path of a file');
  const first = readToken(tokenFile);
  // A pipe can be read only once.
  const isFile = process.getBuiltinModule('node:fs').statSync(tokenFile).isFile();
  return { ...rest, token: isFile ? () => readToken(tokenFile) : first };
}

function readToken(file: string): string {
  let text: string;
  try {
    text = process.getBuiltinModule('node:fs').readFileSync(file, 'latin1');
  } catch (error) {
    const cause = pathHint(file) ?? (error as Error).message;
    throw badArguments(`The token file cannot be read: ${cause}`, 'Pass the path of a file');
  }
  // A token is ASCII, so dropping the byte order mark and zero bytes also handles UTF-16 files.
  return requireToken(
    text.replace(/^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)/, '').replaceAll('\0', ''),
    `The content of ${file}`,
  );
}
