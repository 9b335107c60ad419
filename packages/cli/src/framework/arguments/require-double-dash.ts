import { dropsDashes } from '@zkl/server/internal/command-line';
import { UsageError } from '../../output/explain-error.ts';
import type { CommandSpec } from '../command.ts';
import { parseInvocation } from './parse-invocation.ts';

const REMEDIES = {
  PowerShell: "PowerShell drops a bare --, so write it in quotes: '--'.",
  'Yarn 1': 'Yarn 1 drops the first --, so write another one after `yarn zkl`.',
};

/** The options before a program are few, and each attempt to find it parses them again. */
const WORDS_BEFORE_MAX = 64;

/**
 * @param variables - The environment, which shows whether `--` was dropped before zkl started.
 * @throws UsageError if zkl would take the options of a user's program as its own.
 */
export function requireDashes(
  table: readonly CommandSpec[],
  words: readonly string[],
  variables: NodeJS.ProcessEnv = {},
): void {
  if (!takesProgramOptions(table, words)) return;
  const cause = dropsDashes(variables);
  throw new UsageError(
    'options follow the program, and no -- comes before it',
    `Write zkl's options, then --, then the program with its options.${cause ? ` ${REMEDIES[cause]}` : ''}`,
  );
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
