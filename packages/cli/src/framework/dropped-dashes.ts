import { dropsDashes } from '@zkl/server/internal/launch';
import type { CommandSpec } from './command.js';
import { parseInvocation } from './program.js';

const REMEDIES = {
  PowerShell: "PowerShell drops a bare --, so write it in quotes: '--'.",
  'Yarn 1': 'Yarn 1 drops the first --, so write another one after `yarn zkl`.',
};

/** The options before a program are few, and each attempt to find it parses them again. */
const WORDS_BEFORE_MAX = 64;

/**
 * The note for a command line in which zkl takes the options of a user's program, if the reason can
 * be that `--` was removed before zkl started.
 */
export function droppedDashesNote(
  table: readonly CommandSpec[],
  words: readonly string[],
  variables: NodeJS.ProcessEnv,
): string | undefined {
  const cause = dropsDashes(variables);
  if (cause === undefined || !takesProgramOptions(table, words)) return undefined;
  return `zkl reads the options after the program's name as its own, because no -- comes before it. ${REMEDIES[cause]}`;
}

/** The whole line need not be valid: the program's option may be unknown to zkl, or `--version`. */
function takesProgramOptions(table: readonly CommandSpec[], words: readonly string[]): boolean {
  const specs = table.filter(({ name, argTypes }) => argTypes?.includes('program') && words.includes(name));
  if (specs.length === 0) return false;
  const end = words
    .slice(0, WORDS_BEFORE_MAX)
    .findIndex((word, at) => word === '--' || hasProgram(specs, words.slice(0, at + 1)));
  return end >= 0 && words[end] !== '--' && words.slice(end + 1).some((word) => /^-[^\d.]/.test(word));
}

function hasProgram(specs: readonly CommandSpec[], words: readonly string[]): boolean {
  try {
    const parsed = parseInvocation(specs, words, { where: 'oneShot', version: '0', colors: false });
    return 'spec' in parsed && parsed.args.length > (parsed.spec?.argTypes?.indexOf('program') ?? Infinity);
  } catch {
    return false;
  }
}
