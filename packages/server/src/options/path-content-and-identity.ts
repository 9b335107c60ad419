import { readdirSync, statSync } from 'node:fs';

/**
 * Whether a path is a file, or a directory with files. Subdirectories do not count: an unused
 * volume has lost+found. Neither does `.gitignore`, which `rm -rf DIR/*` leaves.
 */
export function hasFiles(path: string): boolean {
  try {
    return readdirSync(path, { withFileTypes: true }).some(
      (entry) => !entry.isDirectory() && !entry.name.startsWith('.gitignore'),
    );
  } catch {
    // A directory that exists but cannot be listed may have data.
    return identityOf(path) !== undefined;
  }
}

/** The same for all paths of a directory, also through symbolic links and bind mounts. */
export function identityOf(directory: string): string | undefined {
  try {
    const { dev, ino } = statSync(directory, { bigint: true });
    return `${dev}:${ino}`;
  } catch {
    return undefined;
  }
}
