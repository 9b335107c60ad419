/**
 * Fails a test if an assertion has stopped one of its servers. The others keep serving, and
 * many tests restart servers, so nothing else would show it.
 */
export function throwIfAssertionFailed(serverOutputs: readonly string[], where = 'A server'): void {
  for (const output of serverOutputs) {
    const line = /^.*(?:consensus|server) assertion failed.*$/m.exec(output)?.[0];
    if (line !== undefined) throw new Error(`${where} has found a bug in zkl: ${line}`);
  }
}
