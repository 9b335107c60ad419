/**
 * Ends the process by a signal if a file call is pending. Such a call cannot be cancelled, and both
 * a normal exit and `process.exit` wait for it, which on a hung disk is forever.
 */
export function dieIfFileCallPending(signal: 'SIGINT' | 'SIGKILL'): void {
  if (!process.getActiveResourcesInfo().some((kind) => /^(?:FSReq|CloseReq)/.test(kind))) return;
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}
