import { existsSync } from 'node:fs';
import { copyFile, mkdir, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ROOT, run, succeeds } from '../support.ts';

/** The directory that deploy/pack.sh creates. */
export const PACKED = join(ROOT, 'deploy/image/dist/zkl');

/** The PATH for the manual's commands, which starts with the packed programs. */
export const PATH = `${PACKED}/bin:${process.env['PATH']}`;

export async function setup(): Promise<void> {
  if (process.getuid?.() !== 0) throw new Error('These checks make containers: run them as root, on Linux.');
  if (process.env['KEEP_PACKED'] !== '1') await run([join(ROOT, 'deploy/pack.sh')]);
}

export function need(...programs: string[]): void {
  const missing = programs.filter((program) => !succeeds(`command -v ${program}`));
  if (missing.length > 0) throw new Error(`Install ${missing.join(', ')}: see docs/internals/testing.md.`);
}

/**
 * Unpacks a minimal Debian and this Node.js binary into a new directory. The download is cached.
 */
export async function unpackDebian(folder: string): Promise<void> {
  const archive = join(ROOT, 'node_modules/.cache/bookworm.tar');
  if (!existsSync(archive)) {
    need('mmdebstrap');
    await mkdir(dirname(archive), { recursive: true });
    const options = ['--variant=essential', '--format=tar', '--include=systemd,systemd-sysv,dbus,libstdc++6'];
    await run(['mmdebstrap', ...options, 'bookworm', `${archive}.part`], { stdio: ['ignore', 'pipe', 'pipe'] });
    await rename(`${archive}.part`, archive);
  }
  await mkdir(folder);
  await run(['tar', '-xf', archive, '-C', folder, '--exclude=./dev/*']);
  await copyFile(process.execPath, join(folder, 'usr/local/bin/node'));
}
