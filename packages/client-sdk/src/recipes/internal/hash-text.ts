/** A 32-bit hash that is the same in every process and release. It is not cryptographic. */
export function hashText(text: string): number {
  return [...text].reduce((sum, char) => Math.imul(sum ^ (sum >>> 15) ^ char.charCodeAt(0), 0x9e3779b1), 0);
}
