import type { NotChecked, Problem } from '@zkl/console/internal/problems';
import { countOf } from './stat.ts';
import type { Style } from './style.ts';
import { wrap } from './wrap.ts';

/** Each problem's message on a line of its own, and below it the name, the remedy and the page. */
export function formatProblems(problems: readonly Problem[], style: Style, columns = Infinity): string[] {
  return problems.flatMap(({ name, severity, message, remedy, page }) => [
    '',
    style[severity === 'critical' ? 'bad' : 'warn'](wrap(message, columns)),
    // The output wraps this line without breaking its commands.
    `  ${style.strong(name)} (${severity}): ${remedy}`,
    `  ${style.quiet(`see ${page}`)}`,
  ]);
}

/** The last lines of `status --check`. */
export function formatVerdict(
  problems: readonly Problem[],
  ignored: readonly string[],
  notChecked: readonly NotChecked[],
  style: Style,
): string {
  const none = notChecked.some(({ failed }) => failed)
    ? style.bad('the check is incomplete: run it again')
    : style.good('no problem found');
  return [
    '',
    ...notChecked.map(({ names, reason }) => style.warn(`not checked (${reason}): ${names.join(', ')}`)),
    ...(ignored.length > 0 ? [`ignored: ${ignored.join(', ')}`] : []),
    problems.length === 0 ? none : style.bad(countOf(problems.length, 'problem')),
  ].join('\n');
}
