export function bytes(n: number): string {
  if (n < 1_000) return `${n} B`;
  if (n < 999_950) return `${(n / 1e3).toFixed(1)} KB`;
  return n < 999_950_000 ? `${(n / 1e6).toFixed(1)} MB` : `${(n / 1e9).toFixed(1)} GB`;
}
