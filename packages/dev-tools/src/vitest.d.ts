import 'vitest';

declare module 'vitest' {
  interface ProvidedContext {
    /** True in `npm test`: a sweep or a property test then takes a smaller sample. */
    isShortRun: boolean;
  }
}
