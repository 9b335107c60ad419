import { expect, it } from 'vitest';
import { pasteable } from './pasteable.js';

const HINT = 'Run `zkl cluster start`, or "zkl-server restore". zkl keeps the data. Read its log: zkl cluster logs 1';
const startedBy = (script: string, agent = 'npm/11.0.0 node/v24.0.0'): NodeJS.ProcessEnv => ({
  npm_lifecycle_script: script,
  npm_config_user_agent: agent,
});

it.each(['zkl', '"zkl"', "'zkl-server'", 'zkl cluster start', 'node tools/bootstrap.mjs start'])(
  'adds npx to each command, once, if npm runs %s',
  (script) => {
    const hint = pasteable(HINT, startedBy(script));
    expect(hint).toBe(
      'Run `npx --no-install zkl cluster start`, or "npx --no-install zkl-server restore". zkl keeps the data. ' +
        'Read its log: npx --no-install zkl cluster logs 1',
    );
    expect(pasteable(hint, startedBy(script))).toBe(hint);
  },
);

it("changes a command in parentheses, but not a part of a user's path", () => {
  const text = 'config = /Backups (zkl prod)/a.yaml: cannot be read';
  expect(pasteable(text, startedBy('zkl'))).toBe(text);
  expect(pasteable('(zkl-server run --help)', startedBy('zkl'))).toBe('(npx --no-install zkl-server run --help)');
});

it.each([{}, startedBy('zkl-tools'), startedBy('node tools/bootstrap.mjs test'), startedBy('zkl', 'yarn/4.0.0 npm/?')])(
  'changes nothing in the environment %j',
  (environment) => expect(pasteable(HINT, environment)).toBe(HINT),
);
