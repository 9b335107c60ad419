import type { Client } from '@zkl/client-sdk';
import { joinSignals, onAbort } from '@zkl/client-sdk/signals';
import type { ValueType } from '../framework/command.js';
import { showName } from '../output/bytes.js';
import { type Candidate, COMPLETION_TIMEOUT_MS } from './candidate.js';
import { filesWith } from './local-files.js';
import type { WordRole } from './word-role.js';
import { znodesWith } from './znode-names.js';

/** Where the values of arguments come from. */
export interface Sources {
  /** Called only if the word needs the cluster. */
  readonly client: () => Promise<Client>;
  /** The working directory of zkl's own shell; undefined for the other shells. */
  readonly directory?: string | undefined;
  /** Expands `~` and the like in the name of a local directory. Default: no expansion. */
  readonly expand?: (directory: string) => string;
}

/**
 * Completes a word, for zkl's own shell and for bash, zsh and fish. It only reads, and never
 * throws: if the cluster does not respond in time, no paths or server ids are offered.
 */
export async function findCandidates(role: WordRole, prefix: string, sources: Sources): Promise<Candidate[]> {
  const { words, type, head } = role;
  using limit = joinSignals([], COMPLETION_TIMEOUT_MS);
  const values = await Promise.race([
    valuesOf(type, prefix.slice(head.length), sources, limit.signal).catch(() => []),
    new Promise<Candidate[]>((resolve) => void onAbort(limit.signal, () => resolve([]))),
  ]);
  return (
    [...words, ...values.map((value) => ({ ...value, text: head + value.text }))]
      .filter(({ text }) => text.startsWith(prefix))
      // Shells print candidates as they are, so a control character would reach the terminal.
      .filter(({ text }) => showName(text) === text)
  );
}

/** The kind of local file that a type stands for, if any. */
export function localType(type: ValueType): 'file' | 'directory' | undefined {
  if (type === 'directory') return type;
  return type === 'file' || type === 'program' ? 'file' : undefined;
}

async function valuesOf(type: ValueType, prefix: string, sources: Sources, signal: AbortSignal): Promise<Candidate[]> {
  if (typeof type === 'object') return type.oneOf.map((text) => ({ text }));
  const local = localType(type);
  if (local) return filesWith(prefix, local, sources.expand);
  if (type === 'znode' || type === 'unresolvedZnode')
    return znodesWith(prefix, sources.directory, sources.client, signal);
  if (type !== 'server') return [];
  const { members } = await (await sources.client()).cluster.members({ signal });
  return members.map(({ serverId }) => ({ text: String(serverId) }));
}
