import type { CreateOptions } from '@zkl/client-sdk';
import { UsageError } from '../output/explain-error.js';

/** The parsed flags of `create`. `ttl` is in milliseconds. */
export interface CreateFlags {
  readonly ephemeral?: unknown;
  readonly sequential?: unknown;
  readonly container?: unknown;
  readonly ttl?: unknown;
}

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
