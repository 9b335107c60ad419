/** Reads intended-breaks.txt, and checks it against the changelog. */
import { readFileSync } from 'node:fs';
import { PREVIOUS_RELEASE } from '../release-source.ts';

/** A failure of the previous release's samples that the changelog announces. */
export interface IntendedBreak {
  /** As in `file > suite > test`. */
  readonly test: string;
  /** A part of the failure's text. */
  readonly error: string;
  /** The test notices the break only in some runs. Its line begins with a question mark. */
  readonly mayPass?: boolean;
}

/** Throws if a line is malformed, or if it names no breaking change since the previous release. */
export function readIntendedBreaks(
  list: string = readFileSync(new URL('intended-breaks.txt', import.meta.url), 'utf8'),
  changelog: string = readFileSync(new URL('../../../CHANGELOG.md', import.meta.url), 'utf8'),
): IntendedBreak[] {
  const entries = breakingChangesOf(changelog);
  const lines = list.split('\n').filter((line) => line.trim() !== '' && !line.startsWith('#'));
  return lines.map((line) => {
    const [test, error, entry, ...rest] = line.split(' | ').map((field) => field.trim());
    if (!test || !error || !entry || rest.length > 0) {
      throw new Error(`intended-breaks.txt: expected "test | error | changelog entry", but found: ${line}`);
    }
    if (entries.filter((text) => text.startsWith(entry)).length !== 1) {
      const where = `"Breaking changes" of CHANGELOG.md since ${PREVIOUS_RELEASE.name}`;
      throw new Error(`intended-breaks.txt: exactly one entry under ${where} must begin with: ${entry}`);
    }
    return test.startsWith('? ') ? { test: test.slice(2), error, mayPass: true } : { test, error };
  });
}

/** The entries since the previous release, each on one line and without bold marks. */
function breakingChangesOf(changelog: string): string[] {
  const [newer = ''] = changelog.split(new RegExp(`^## ${PREVIOUS_RELEASE.name}\\b`, 'm'));
  return newer
    .split(/^#{2,3} /m)
    .filter((section) => section.startsWith('Breaking changes'))
    .flatMap((section) => section.split(/^- /m).slice(1))
    .map((entry) => entry.replaceAll('**', '').replaceAll(/\s+/g, ' '));
}
