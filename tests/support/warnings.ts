import { expect, vi } from 'vitest';

/** Keeps process warnings off the terminal, and checks at disposal that this one was among them. */
export function expectWarning(code: string): Disposable {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  return {
    [Symbol.dispose]() {
      const codes = warn.mock.calls.map(([, options]) => options?.code);
      warn.mockRestore();
      expect(codes).toContain(code);
    },
  };
}
