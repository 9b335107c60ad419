/** How a package manager installs packages from local tarballs. */
export interface PackageManager {
  readonly command: readonly [string, ...string[]];
  /** The package.json fields that make the packages resolve each other to these tarballs too. */
  readonly manifest: (files: Readonly<Record<string, string>>) => Readonly<Record<string, unknown>>;
}

/** The supported package managers. npm fetches the latest version of the other two. */
export const packageManagers: Readonly<Record<string, PackageManager>> = {
  // Since version 12, npm needs permission to install packages from git.
  npm: { command: ['npm', 'install', '--allow-git=root', '--no-audit', '--no-fund'], manifest: () => ({}) },
  // The default cache would return an older tarball with the same name and version.
  yarn: {
    command: ['npx', '--yes', 'yarn@1', 'install', '--non-interactive', '--cache-folder', '../yarn-cache'],
    manifest: (files) => ({ resolutions: files }),
  },
  pnpm: {
    command: ['npx', '--yes', 'pnpm@10', 'install', '--no-frozen-lockfile', '--store-dir', '../pnpm-store'],
    manifest: (files) => ({ pnpm: { overrides: files } }),
  },
};
