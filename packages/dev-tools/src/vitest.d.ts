import 'vitest';

declare module 'vitest' {
  interface ProvidedContext {
    /** Only `sample()` reads this. */
    sample?: { readonly tier: 'quick' | 'ci' | 'nightly'; readonly factor: number };
  }
}
