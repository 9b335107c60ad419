import { PATH_BYTES_MAX } from '../limits.ts';
import { PathScanner } from './path-scanner.ts';
import { utf8Length, writeUtf8 } from '../encoding/utf8.ts';

/**
 * Whether a path is valid or, with `sequential`, valid as the prefix of a sequential znode. Never
 * throws. The rules are ZooKeeper's (`PathUtils.validatePath`), plus the length limit
 * `pathBytesMax`:
 *
 * - It starts with `/`, and does not end with `/` unless it is the root or a sequential prefix.
 * - It has at most PATH_DEPTH_MAX components, and none is empty, `.` or `..`.
 * - It contains none of U+0000-001F, U+007F-009F, U+D800-F8FF and U+FFF0-FFFF, and so nothing above
 *   U+FFFF.
 */
export function isValidPath(path: string, sequential = false, pathBytesMax = PATH_BYTES_MAX): boolean {
  if (path.length > pathBytesMax) return false;
  const bytes = new Uint8Array(utf8Length(path));
  writeUtf8(path, bytes, 0);
  return new PathScanner(0, pathBytesMax).scan(bytes, 0, bytes.length, sequential);
}
