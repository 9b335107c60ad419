import type { CreateOptions } from '@zkl/client-sdk';
import { UsageError } from '../../output/explain-error.ts';
import type { OptionSpec } from '../command.ts';
import { durationFlag } from './option-parsers.ts';
import type { OptionValues } from '../option-values.ts';

/** Its value is in milliseconds. */
export const ttlOption = {
  ...durationFlag('--ttl <duration>', 2 ** 40 - 1),
  summary: 'delete it when it has no children and has not been modified for this long',
} as const satisfies OptionSpec;

/** The options of `create` that select the kind of znode. */
export const modeOptions = [
  {
    flags: '-e, --ephemeral',
    summary: 'delete it when the session closes: on exit from the shell, or on Ctrl-C outside a shell',
  },
  { flags: '-s, --sequential', summary: 'append a unique ten-digit sequence number to the name' },
  { flags: '-c, --container', summary: 'delete it soon after its last child is deleted' },
  ttlOption,
] as const satisfies readonly OptionSpec[];

/** The parsed flags of `create`. `ttl` is in milliseconds. */
export type CreateFlags = OptionValues<typeof modeOptions>;

/** Converts the flags to the client's create options. @throws UsageError if they conflict. */
export function createMode(flags: CreateFlags): Pick<CreateOptions, 'mode' | 'sequential' | 'ttlMs'> {
  const kinds = [flags.ephemeral && '--ephemeral', flags.container && '--container', flags.ttl && '--ttl'].filter(
    Boolean,
  );
  if (kinds.length > 1) throw new UsageError(`${kinds.join(' and ')} cannot be combined`, 'Choose one of them.');
  if (flags.container && flags.sequential)
    throw new UsageError('a container cannot be sequential', 'Remove --container or --sequential.');
  const sequential = flags.sequential === true;
  if (flags.ephemeral) return { mode: 'ephemeral', sequential };
  if (flags.container) return { mode: 'container' };
  return typeof flags.ttl === 'number' ? { mode: 'ttl', ttlMs: flags.ttl, sequential } : { sequential };
}
