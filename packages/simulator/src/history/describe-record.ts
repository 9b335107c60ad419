import { formatZxidNumber, type HistoryRecord } from './record.ts';

const ZXID_FIELDS: ReadonlySet<string> = new Set(['zxid', 'czxid', 'mzxid', 'session', 'token', 'since', 'atLeast']);

const CHARS_MAX = 2_000;

/** Formats a record as one readable line, with zxids as `epoch:counter`. */
export function describeRecord(record: HistoryRecord): string {
  const text = JSON.stringify(record, (key, value: unknown) =>
    typeof value === 'number' && ZXID_FIELDS.has(key) ? formatZxidNumber(value) : value,
  );
  return text.length > CHARS_MAX ? `${text.slice(0, CHARS_MAX)}...` : text;
}
