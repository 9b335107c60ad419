import { splitOperations, type Block } from '@zkl/consensus';
import { CommandReader, LEVEL_MAX } from '@zkl/wire';
import { needsUpgrade, type BackupError } from './backup-error.ts';

/** The error for data of a feature level above `LEVEL_MAX`. */
export function newerLevel(subject: string, level: number, release?: string): BackupError {
  return needsUpgrade(
    `${subject} has feature level ${level}, but this release supports only up to ${LEVEL_MAX}`,
    release,
  );
}

/**
 * Returns an error if the block raises the feature level above `LEVEL_MAX`. A log file has no level
 * in its header, because the cluster can raise it at any write.
 */
export function newerLevelIn(block: Block, subject: string): BackupError | undefined {
  const reader = new CommandReader();
  for (const write of splitOperations(block.payload)) {
    const rule = reader.read(write, 0, write.length) ? reader.rule : undefined;
    if (rule?.kind === 'raiseLevel' && rule.level > LEVEL_MAX) return newerLevel(subject, rule.level);
  }
  return undefined;
}
