/**
 * Finds the name that a variable was probably meant to have: one that differs by a typo, or else by
 * one missing or extra word. Ignores letter case and the prefix `ZKL_`.
 */
export function similarName(name: string, names: readonly string[]): string | undefined {
  const words = wordsOf(name);
  const letters = words.join('');
  // Two edits would turn most short words into another, such as ROOT into HOST.
  const editsMax = letters.length < 8 ? 1 : 2;
  return (
    names.find((other) => isWithinEdits(letters, wordsOf(other).join(''), editsMax)) ??
    names.find((other) => hasOneMoreWord(words, wordsOf(other)) || hasOneMoreWord(wordsOf(other), words))
  );
}

function wordsOf(name: string): string[] {
  return name
    .toUpperCase()
    .split(/[_.-]+/)
    .slice(1);
}

function hasOneMoreWord(longer: readonly string[], shorter: readonly string[]): boolean {
  return longer.length === shorter.length + 1 && shorter.every((word) => longer.includes(word));
}

/** An edit inserts, deletes or replaces a letter, or swaps two neighbours. */
function isWithinEdits(a: string, b: string, edits: number): boolean {
  if (edits < 0) return false;
  if (a === '' || b === '') return a.length + b.length <= edits;
  if (a[0] === b[0]) return isWithinEdits(a.slice(1), b.slice(1), edits);
  const after = (inA: number, inB: number): boolean => isWithinEdits(a.slice(inA), b.slice(inB), edits - 1);
  return after(1, 0) || after(0, 1) || after(1, 1) || (a[0] === b[1] && a[1] === b[0] && after(2, 2));
}
