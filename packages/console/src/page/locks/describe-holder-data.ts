import type { LockEntry } from '@zkl/client-sdk/inspect';
import { escapeControls, hexOf, plural } from '../format.ts';
import { decodeText } from '../value/value-text.ts';

const CHARS_SHOWN = 60;

/** The data of a holder or waiter for its row, and for the tooltip. Empty if it has none. */
export function describeData({ data, longData }: Pick<LockEntry, 'data' | 'longData'>): {
  readonly text: string;
  readonly title: string;
} {
  const known = longData?.start ?? data ?? new Uint8Array();
  const whole = escapeControls(decodeText(known) ?? hexOf(known));
  const characters = Array.from(whole);
  const isCut = characters.length > CHARS_SHOWN;
  const shown = isCut ? `${characters.slice(0, CHARS_SHOWN).join('')}…` : whole;
  if (longData === undefined) return { text: shown, title: whole };
  return { text: `${shown} (${plural(longData.bytes, 'byte')})`.trimStart(), title: whole && `${whole}…` };
}
