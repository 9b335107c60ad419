/**
 * A package's `testdata/releases` has a directory only for the releases that changed its recording.
 * Each directory therefore also stands for the later releases up to the next one.
 */
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

const compareNames = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true });

function namesUpTo(releases: string, name: string): string[] {
  return readdirSync(releases)
    .filter((other) => compareNames(other, name) <= 0)
    .sort(compareNames);
}

function filesOf(directory: string): Map<string, Buffer> {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const files = paths.filter((path) => statSync(join(directory, path)).isFile());
  return new Map(files.map((path) => [path, readFileSync(join(directory, path))]));
}

/** The directory in `releases` that holds what a release wrote. */
export function recordingOf(releases: string, name: string): string {
  return join(releases, namesUpTo(releases, name).at(-1) ?? name);
}

/** Removes a release's recording if it equals the one before it. */
export function removeIfUnchanged(releases: string, name: string): void {
  const previous = namesUpTo(releases, name).at(-2);
  if (previous === undefined) return;
  const recording = join(releases, name);
  if (isDeepStrictEqual(filesOf(recording), filesOf(join(releases, previous)))) rmSync(recording, { recursive: true });
}
