import 'vitest';

declare module 'vitest' {
  interface ProvidedContext {
    /** True in `npm test`: a sweep or a property test then takes a smaller sample. */
    isShortRun: boolean;
    /** True in the nightly tier, which repeats each test file that injects this. */
    isFullSample?: boolean;
  }
}
