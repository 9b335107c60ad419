import { expect, it } from 'vitest';
import { mistakeHint } from './syntax-hints.js';

it.each([
  ['JSON', '```json\n{}\n```', 'line 1 contains a Markdown code fence'],
  ['JSON', '{\n"url": "https://a", // hunter2\n}', 'line 2 contains a // comment'],
  ['JSON', '{ /* hunter2 */ }', 'line 1 contains a /* comment'],
  ['JSON', '{\r\n\r\n"a":\u00a0"hunter2"}', 'line 3 contains a no-break space'],
  ['JSON', '{"hunter2\\"": NaN}', 'line 1 contains NaN'],
  ['JSON', '[1,\n-Infinity]', 'line 2 contains Infinity'],
  ['YAML', '```yaml\na: 1\n```', 'line 1 contains a Markdown code fence'],
  ['YAML', '// hunter2\na: 1', 'line 1 contains a // comment'],
  ['YAML', 'a: 1\nport: 7 // hunter2', 'line 2 contains a // comment'],
  ['YAML', '{\n  "a": "b", // hunter2\n}', 'line 2 contains a // comment'],
  ['YAML', 'a:\n\u00a0\u00a0b: hunter2', 'line 2 contains a no-break space'],
  ['YAML', "a: |\n  ```\nb: it's\nc:\u00a0hunter2", 'line 4 contains a no-break space'],
] as const)('names the mistake in the %s %j, and quotes nothing', (language, text, hint) => {
  expect(mistakeHint(language, text)).toContain(`; ${hint}`);
  expect(mistakeHint(language, text)).not.toContain('hunter2');
});

it.each([
  ['JSON', '{"a": "``` // /* NaN Infinity \u00a0",}'],
  ['JSON', '{"a": "not closed // NaN'],
  ['YAML', 'a: https://b//c\nb: //host/share\npath: /*\nc: NaN\nd: 10\u00a0km\n['],
  ['YAML', '# a:\u00a0b\na: 1 # ```, // c\nb: "\u00a0"\nc: \', // d\'\n['],
  ['YAML', 'readme: |- # text\n  ```js\n\n  // a\n  \u00a0\n  ```\n['],
] as const)('does not blame the valid parts of the %s %j', (language, text) =>
  expect(mistakeHint(language, text)).toBe(''),
);
