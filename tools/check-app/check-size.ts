import { lstatSync, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';

const CLIENT_BYTES_MAX = 4_000_000;

/**
 * Checks the size of a project that installed only the client, including its dependencies. The
 * limit applies to the file contents, because disk usage depends on the file system's block size.
 *
 * @returns Both figures, for the report.
 */
export function checkSize(app: string): string {
  const entries = readdirSync(join(app, 'node_modules'), { recursive: true, withFileTypes: true });
  // Node.js 26 follows pnpm's symbolic links, and so lists each file twice.
  const paths = new Set(entries.map(({ parentPath, name }) => join(realpathSync(parentPath), name)));
  const stats = [...paths].map((path) => lstatSync(path));
  const files = stats.filter((stat) => stat.isFile());
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  const diskBytes = stats.reduce((sum, { blocks }) => sum + blocks * 512, 0);
  const report = `${megabytes(bytes)} in ${files.length} files, ${megabytes(diskBytes)} on disk`;
  if (bytes > CLIENT_BYTES_MAX) throw new Error(`${report}: the limit is ${megabytes(CLIENT_BYTES_MAX)}`);
  return report;
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(2)} MB`;
}
