import type { structuredPatch } from 'diff';
import { asText, jsonText, jsonValue, escapeName, formatValue } from '../output/format-value.ts';
import type { Output } from '../output/output.ts';
import type { Style } from '../output/style.ts';
import type { Step } from './plan-changes.ts';

const DONE: Readonly<Record<string, string>> = {
  create: 'created',
  update: 'updated',
  delete: 'deleted',
  advance: 'advanced',
};
/** Comparing texts that differ in more lines takes too long, so they are shown as replaced. */
const EDITS_MAX = 2_000;

/** The lines that list what was written: at most `limit` in text mode, and all with `--json`. */
export function* writtenLines(
  { json, style }: Output,
  writes: Iterable<Step>,
  limit: number,
): Generator<string, void, void> {
  let count = 0;
  for (const { kind, path } of writes) {
    if (json) yield `${jsonText({ ok: true, change: kind, path })}\n`;
    else if (++count > limit) return yield `${style.quiet('...')}\n`;
    else yield `${style.good(DONE[kind]!)} ${escapeName(path)}\n`;
  }
}

/** The lines of a dry run. With `withValues`, each write is followed by the change of its data. */
export async function diffLines(
  output: Output,
  writes: Iterable<Step>,
  withValues: boolean,
): Promise<Iterable<string>> {
  const { structuredPatch: patch } = await import('diff');
  const { json, style } = output;
  return (function* () {
    for (const { kind, path, wanted, current, next } of writes) {
      if (kind === 'advance') {
        const object = { ok: true, change: kind, path, sequence: next };
        yield `${json ? jsonText(object) : style.strong(`advance ${escapeName(path)} to sequence number ${next}`)}\n`;
        continue;
      }
      const [before, after] = [current && (current.data ?? null), wanted && (wanted.data ?? null)];
      if (json) {
        const values = withValues && { before: current && jsonValue(before), after: wanted && jsonValue(after) };
        yield `${jsonText({ ok: true, change: kind, path, ...values })}\n`;
        continue;
      }
      yield `${style.strong(`${kind} ${escapeName(path)}`)}\n`;
      if (withValues) for (const line of compare(before, after, patch)) yield `  ${paint(line, style)}\n`;
    }
  })();
}

type Value = Uint8Array | null | undefined;

/** Compares texts of several lines line by line. Other values are quoted, to show whitespace. */
function compare(before: Value, after: Value, patch: typeof structuredPatch): string[] {
  if (!before && !after) return [];
  const [old, text] = [before ? asText(before) : '', after ? asText(after) : ''];
  const hunks =
    old !== undefined && text !== undefined && (/\n./s.test(old) || /\n./s.test(text))
      ? patch('', '', old, text, undefined, undefined, {
          context: 3,
          maxEditLength: old && text ? EDITS_MAX : Infinity,
        })?.hunks
      : undefined;
  if (hunks === undefined) {
    return [
      ...(before === undefined ? [] : [`-${formatValue(before)}`]),
      ...(after === undefined ? [] : [`+${formatValue(after)}`]),
    ];
  }
  return hunks.flatMap(({ oldStart, oldLines, newStart, newLines, lines }) => [
    `@@ -${oldLines && oldStart},${oldLines} +${newLines && newStart},${newLines} @@`,
    ...lines.map(escapeName),
  ]);
}

function paint(line: string, style: Style): string {
  const visible = line.replaceAll('\ufeff', '\\u{feff}');
  if (line.startsWith('+')) return style.good(visible);
  if (line.startsWith('-')) return style.bad(visible);
  return line.startsWith(' ') ? visible : style.quiet(visible);
}
