/**
 * Fails a test during which an assertion of a client or a server in its process has failed. That
 * ends only the client or the server, which a test that injects faults would tolerate.
 */
import { afterAll, afterEach } from 'vitest';

const failures: Error[] = [];
Reflect.set(globalThis, Symbol.for('zkl.onFailedAssertion'), (failure: Error) => failures.push(failure));

function throwFirst(): void {
  const [first] = failures.splice(0);
  if (first !== undefined) throw first;
}

afterEach(throwFirst);
afterAll(throwFirst);
