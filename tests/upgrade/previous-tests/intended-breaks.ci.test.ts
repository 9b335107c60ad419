import { expect, it } from 'vitest';
import { PREVIOUS_RELEASE } from '../release-source.ts';
import { readIntendedBreaks } from './intended-breaks.ts';

const CHANGELOG = `## 99.0.0
### Breaking changes
#### Servers
- **\`a\` is
  gone.** Use \`b\`.
- **\`c\` is gone.**
### New
- **A feature.**
## ${PREVIOUS_RELEASE.name}.0
### Breaking changes
- **An old break.**
`;

it('every intended break names its entry in the changelog', () => {
  expect(() => readIntendedBreaks()).not.toThrow();
});

it('reads a break, and skips comments', () => {
  const list = '# comment\n\na.ts > test | no a | `a` is gone\r\n';
  expect(readIntendedBreaks(list, CHANGELOG)).toEqual([{ test: 'a.ts > test', error: 'no a' }]);
});

it.each(['Missing', 'A feature', 'An old break', '`'])('refuses the entry "%s"', (entry) => {
  expect(() => readIntendedBreaks(`a.ts | no a | ${entry}`, CHANGELOG)).toThrow(`must begin with: ${entry}`);
});

it.each(['a.ts | `a` is gone', 'a.ts |  | `a` is gone', 'a.ts | a | b | `a` is gone'])('refuses "%s"', (line) => {
  expect(() => readIntendedBreaks(line, CHANGELOG)).toThrow('expected "test | error | changelog entry"');
});
