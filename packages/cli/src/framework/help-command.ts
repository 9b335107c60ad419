import { UsageError } from '../output/explain-error.ts';
import type { Style } from '../output/style.ts';
import { wrap } from '../output/wrap.ts';
import type { CommandSpec } from './command.ts';

/** Creates the `help` command. `table` is a function because the table contains `help` itself. */
export function helpCommand(table: () => readonly CommandSpec[]): CommandSpec {
  return {
    name: 'help',
    args: '[command...]',
    summary: 'explain a command, or list all commands',
    examples: ['help write', 'help cluster kill-leader'],
    argTypes: ['command'],
    run: async ({ output, shell }, words) => {
      const commands = table().filter(({ only }) => shell || only !== 'shell');
      const wanted = words.join(' ');
      const found = commands.filter(({ name }) => wanted === '' || name === wanted || name.startsWith(`${wanted} `));
      if (found.length === 0)
        throw new UsageError(`there is no command "${wanted}"`, 'Run `help` for a list of commands.');
      if (output.json) return found.forEach((spec) => output.answer({ command: 'help', ...describe(spec) }, () => ''));
      const [only] = found;
      if (found.length === 1 && only && wanted !== '')
        return output.verbatim({}, () => explain(only, output.style, output.columns));
      output.answer({}, () => list(shell ? withFirstSteps(found) : found, output.style, output.columns));
    },
  };
}

/** The commands that a newcomer to the shell tries first, in that order. */
const FIRST_STEPS: readonly string[] = ['status', 'connect', 'write', 'guess', 'read'];

/** The first steps come last, because only the end of the long list stays on the screen. */
function withFirstSteps(commands: readonly CommandSpec[]): CommandSpec[] {
  const first = FIRST_STEPS.flatMap((name) => commands.filter((spec) => spec.name === name));
  return [
    ...commands.filter((spec) => !first.includes(spec)),
    ...first.map((spec) => ({ ...spec, group: 'First steps' })),
  ];
}

/** `get <path>`. */
export function usageOf({ name, args }: CommandSpec): string {
  return args === undefined ? name : `${name} ${args}`;
}

/** Text is easiest to read when its lines are not longer than this. */
const WIDTH_MAX = 78;

/** Formats the full help of one command for a terminal of the given width. */
export function explain(spec: CommandSpec, style: Style, columns = WIDTH_MAX): string {
  const width = Math.min(columns, WIDTH_MAX);
  const paragraphs = [`${style.strong(usageOf(spec))}\n${wrap(spec.summary, width, '  ')}`];
  if (spec.explanation !== undefined) paragraphs.push(wrap(spec.explanation, width, '  '));
  if (spec.options)
    paragraphs.push(
      inTwoColumns(
        spec.options.map(({ flags, summary }) => [flags, summary] as const),
        style,
        width,
      ),
    );
  if (spec.examples)
    paragraphs.push(`${style.quiet('for example')}\n${spec.examples.map((line) => `  ${line}`).join('\n')}`);
  return paragraphs.join('\n\n');
}

function list(commands: readonly CommandSpec[], style: Style, columns = Infinity): string {
  const hint = 'help <command> explains a command in detail; --json prints each result as one line of JSON';
  const sections = [...new Set(commands.map(({ group }) => group))].map((title) => {
    const lines = commands.filter(({ group }) => group === title).map((spec) => [usageOf(spec), spec.summary] as const);
    return `${style.strong(`${title ?? 'Commands'}:`)}\n${inTwoColumns(lines, style, columns)}`;
  });
  return [...sections, style.quiet(wrap(hint, columns))].join('\n\n');
}

/**
 * Minimum width of the description column. On a narrower terminal, descriptions go on their own
 * line.
 */
const MEANING_WIDTH_MIN = 30;

function inTwoColumns(
  lines: readonly (readonly [what: string, meaning: string])[],
  style: Style,
  columns: number,
): string {
  const width = Math.max(...lines.map(([what]) => what.length));
  const isBeside = columns - width - 4 >= MEANING_WIDTH_MIN;
  const indent = ' '.repeat(isBeside ? width + 4 : 6);
  return lines
    .map(([what, meaning]) => {
      const below = wrap(meaning, columns, indent);
      if (!isBeside) return `  ${style.value(what)}\n${below}`;
      return `  ${style.value(what.padEnd(width))}  ${below.slice(indent.length)}`;
    })
    .join('\n');
}

function describe({ name, args, summary, explanation, examples, options }: CommandSpec) {
  return {
    name,
    args,
    summary,
    teaches: explanation,
    examples,
    options: options?.map((option) => ({ flags: option.flags, summary: option.summary })),
  };
}
