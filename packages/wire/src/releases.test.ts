import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { ByteWriter } from './encoding/byte-writer.ts';
import { asCaller } from './commands/caller-prefix.ts';
import { encodeCommand } from './commands/command-codec.ts';
import { decodeCommand, type DecodedCommand } from './commands/command-decoder.ts';
import { withQuotaMark } from './commands/quota-guard-prefix.ts';
import type { Reply } from './replies/replies.ts';
import { appendReply, decodeReplies } from './replies/reply-codec.ts';

const releases = new URL('../testdata/releases/', import.meta.url);

interface Recorded<T> {
  readonly bytes: string;
  readonly means: T;
  /** The prefixes of a command. */
  readonly keepsQuotas?: true;
  readonly caller?: string;
}

/** Bytes stand in the files as `{ "base64": "..." }`. */
function read<T>(release: string, file: string): Recorded<T>[] {
  const text = readFileSync(new URL(`${release}/${file}`, releases), 'utf8');
  return JSON.parse(text, (_, value: unknown) => {
    const isBytes = typeof value === 'object' && value !== null && 'base64' in value;
    return isBytes ? new Uint8Array(Buffer.from(value.base64 as string, 'base64')) : value;
  }) as Recorded<T>[];
}

describe.each(readdirSync(releases))('what release %s wrote', (release) => {
  it('are commands that say the same, and are written the same', () => {
    const commands = read<DecodedCommand>(release, 'commands.json');
    expect(new Set(commands.map(({ means }) => means.command.kind)).size).toBeGreaterThanOrEqual(12);
    for (const { bytes, means, keepsQuotas, caller } of commands) {
      const recorded = new Uint8Array(Buffer.from(bytes, 'base64'));
      expect(decodeCommand(recorded)).toMatchObject(means);
      const plain = encodeCommand(means.command, means);
      const marked = keepsQuotas ? withQuotaMark(plain) : plain;
      expect(caller === undefined ? marked : asCaller(Buffer.from(caller), marked)).toEqual(recorded);
    }
  });

  it('are replies that say the same, and are written the same', () => {
    const replies = read<Reply>(release, 'replies.json');
    expect(new Set(replies.map(({ means }) => means.kind)).size).toBeGreaterThanOrEqual(22);
    for (const { bytes, means } of replies) {
      const recorded = new Uint8Array(Buffer.from(bytes, 'base64'));
      expect(decodeReplies(recorded)).toMatchObject([means]);
      const writer = new ByteWriter();
      appendReply(means, writer);
      expect(writer.content()).toEqual(recorded);
    }
  });
});
