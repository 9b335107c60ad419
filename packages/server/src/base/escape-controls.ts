/** Control characters, Unicode line separators, and marks that reorder text. */
const CONTROLS = /[\p{Cc}\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu;

/**
 * Replaces the characters that a terminal or log viewer would interpret by their JSON escapes, so
 * that text from a client or peer cannot start a line or change how other lines look.
 */
export function escapeControls(text: string): string {
  return text.replace(CONTROLS, (character) =>
    character === '\n' ? '\\n' : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
