import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { misplacedArgument } from './misplaced-argument.ts';

it.each(['Duration', 'Instant'])('refuses a Temporal.%s in place of options', (name) => {
  // Not every build of Node.js has Temporal.
  const value: unknown = new (class {
    readonly [Symbol.toStringTag] = `Temporal.${name}`;
  })();
  expect(misplacedArgument('get(path, options)', value, undefined)).toContain(`got Temporal.${name}`);
});

it('accepts an instance of a class, and an object of another realm', () => {
  for (const options of [new (class Temporal {})(), runInNewContext('({ timeoutMs: 1 })') as unknown])
    expect(misplacedArgument('get(path, options)', options, undefined)).toBeUndefined();
});
