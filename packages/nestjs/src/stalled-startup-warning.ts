import { Logger } from '@nestjs/common';

const REPORT_AFTER_MS = 10_000;

/**
 * Warns once unless the returned function is called in time. A start hook that awaits a job or a
 * leader's method never finishes, and Nest would hang or exit without a message.
 *
 * @param methods - The names of the methods that wait for the end of the start.
 */
export function reportUnfinishedStart(methods: readonly string[]): () => void {
  const cancel = (): void => {
    clearTimeout(timer);
    process.off('beforeExit', report);
  };
  const report = (): void => {
    cancel();
    new Logger('ZklModule').warn(
      `${methods.join(', ')} cannot start, because an onApplicationBootstrap hook is still running or has failed. If a hook waits for a @Scheduled or @WhileLeading method, move that wait after app.init() or app.listen()`,
    );
  };
  // Nest calls no hook after a failed start, so the timer must not delay the exit.
  const timer = setTimeout(report, REPORT_AFTER_MS).unref();
  process.on('beforeExit', report);
  return cancel;
}
