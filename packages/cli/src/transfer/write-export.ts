import { asText, jsonText } from '../output/format-value.ts';
import type { JsonObject } from '../output/output.ts';
import type { Entry } from './subtree-entry.ts';

/** The value of `format`. A file that older releases would misread needs a new one. */
export const FORMAT = 'zkl-export/1';

/**
 * Yields the text of an export in pieces. Each znode has its own line, and nothing depends on the
 * time or the cluster, so equal subtrees give equal files.
 *
 * @param result - With `--json`, returns the fields that follow the znodes. The document is then
 *   one line, like every other result.
 */
export function* exportText(entries: Iterable<Entry>, result?: () => JsonObject): Generator<string> {
  const newline = result ? '' : '\n';
  const indent = result ? '' : '\n  ';
  yield `{"format": "${FORMAT}", "znodes": [`;
  let separator = '';
  for (const entry of entries) {
    yield `${separator}${indent}${formatEntry(entry)}`;
    separator = ',';
  }
  yield `${newline}]${result ? `, ${jsonText({ ok: true, ...result() }).slice(1)}` : '}'}\n`;
}

function formatEntry({ path, data, container, ttlMs, sequence, hasAcl }: Entry): string {
  let fields = `"path": ${jsonText(path.slice(1) || '.')}, ${formatValue(data)}`;
  if (container) fields += ', "container": true';
  if (ttlMs !== undefined) fields += `, "ttlMs": ${ttlMs}`;
  if (sequence !== undefined) fields += `, "sequence": ${sequence}`;
  if (hasAcl) fields += ', "hasAcl": true';
  return `{${fields}}`;
}

function formatValue(data: Entry['data']): string {
  if (!data) return '"value": null';
  const text = data.includes(0) ? undefined : asText(data);
  return text === undefined ? `"valueBase64": "${Buffer.from(data).toString('base64')}"` : `"value": ${jsonText(text)}`;
}
