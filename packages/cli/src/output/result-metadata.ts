import type { JsonObject } from './output.ts';
import type { Style } from './style.ts';
import { counterOf, epochOf, formatZxid, hexZxid } from '../base/format-zxid.ts';

/** Metadata that is printed with every result, to show how the cluster handled the request. */
export interface ResultMetadata {
  /**
   * For a write: its position in the order of all writes. For a read: the last write that the
   * responding server had applied.
   */
  readonly zxid?: bigint | undefined;
  readonly version?: number | undefined;
  /** 0 or undefined: none known. */
  readonly leader?: number | undefined;
  /** The server that answered. */
  readonly server?: number | undefined;
  readonly consistency?: string | undefined;
  readonly elapsedMs: number;
}

/**
 * Formats the metadata as one line, such as:
 *
 *     version 3 · zxid 0x100000002 (1:2) · leader 2 · answered by server 2 · 1.3 ms
 */
export function formatMetadata(facts: ResultMetadata, style: Style): string {
  const parts: string[] = [];
  const add = (label: string, value: string | number | undefined): void => {
    if (value !== undefined) parts.push(`${style.quiet(label)} ${value}`);
  };
  add('version', facts.version);
  add('zxid', facts.zxid === undefined ? undefined : formatZxid(facts.zxid));
  add('leader', facts.leader || undefined);
  add('answered by server', facts.server);
  if (facts.consistency !== undefined) parts.push(style.quiet(facts.consistency));
  parts.push(style.quiet(`${facts.elapsedMs.toFixed(1)} ms`));
  return parts.join(style.quiet(' · '));
}

/** A zxid and its parts, as JSON fields. */
export function jsonZxid(zxid: bigint): JsonObject {
  return { zxid: hexZxid(zxid), epoch: epochOf(zxid), counter: counterOf(zxid) };
}

/** The metadata as JSON fields. */
export function jsonMetadata(facts: ResultMetadata): JsonObject {
  const { zxid } = facts;
  return {
    version: facts.version,
    ...(zxid === undefined ? {} : jsonZxid(zxid)),
    leader: facts.leader || undefined,
    server: facts.server,
    consistency: facts.consistency,
    elapsedMs: Math.round(facts.elapsedMs * 1000) / 1000,
  };
}
