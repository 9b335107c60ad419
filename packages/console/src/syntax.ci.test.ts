import { expect, it } from 'vitest';
import { findSyntaxProblem } from './syntax.ts';

it.each([
  ['JSON', '\ufeff{"a": [1]}\r\n'],
  ['YAML', ''],
  ['YAML', 'a: !Ref b\n---\n- &x 1\n- *x\n'],
] as const)('accepts the %s %j', (language, text) => expect(findSyntaxProblem(language, text)).toBeUndefined());

it.each([
  ['JSON', '{\n"a": 1,\n}', 3],
  ['JSON', '{\n"a": [1.5e3, {}, [], "\\u00e9\\"", null],\n"b": yes,\n"c": 1\n}', 3],
  ['JSON', '[\n1,\n]\n', 3],
  ['JSON', '{\n"a": 1\n"b": 2\n}', 3],
  ['JSON', '{\n"a": "x\ny"\n}', 2],
  ['JSON', '{\n"a": [\n\n', 2],
  ['JSON', '{}\n{}\n{}', 2],
  ['JSON', '', 1],
  ['YAML', 'user: a\npassword: *abc123\n', 2],
  ['YAML', 'a: *x\nb: &x 1\n', 1],
  ['YAML', 'a: &x 1\n---\nb: [*x]\n', 3],
  ['YAML', 'a: 1\nhosts: [db1, db2', 2],
  ['YAML', 'a: 1\n---\nb: 1\nb: 2\n', 4],
] as const)('finds the line of the error in the %s %j', (language, text, line) =>
  expect(findSyntaxProblem(language, text)).toMatchObject({ line }),
);

it.each(['{"password": hunter2}', 'hunter2', `{"a": "${'x'.repeat(50)}", "b": hunter2, "c": "${'x'.repeat(50)}"}`])(
  'does not quote the text of %j',
  (text) => expect(findSyntaxProblem('JSON', text)?.reason).toMatch(/^Unexpected token(?: '.')?$/),
);

it.each([
  ['JSON', '{}\n\u00a0', '; line 2 contains a no-break space'],
  ['YAML', 'a: 1\nb:\u00a02\n', '; line 2 contains a no-break space'],
] as const)('names the cause in the %s %j', (language, text, hint) =>
  expect(findSyntaxProblem(language, text)?.reason).toContain(hint),
);

it.each(['password: *hunter2', 'password: |hunter2', 'password: !hunter2! a', 'password: "\\Uhunter2"'])(
  'does not quote the value of the YAML %j',
  (text) => expect(findSyntaxProblem('YAML', text)?.reason).toMatch(/^(?!.*hunter2)./),
);
