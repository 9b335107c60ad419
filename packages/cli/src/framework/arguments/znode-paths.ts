import { Option } from 'commander';
import { UsageError } from '../../output/explain-error.ts';
import type { CommandSpec, ValueType } from '../command.ts';
import type { Context } from '../context.ts';

type Options = Readonly<Record<string, unknown>>;

/**
 * Resolves `.`, `..` and a relative path against `directory`. An empty path, a doubled slash and a
 * trailing slash are preserved: they often come from an unset variable, so they must fail.
 */
export function joinPath(directory: string, path: string): string {
  if (path === '' || path.includes('//')) return path;
  const names = path.startsWith('/') ? [] : directory.split('/').filter((name) => name !== '');
  for (const name of path.replace(/^\//, '').split('/')) {
    if (name === '..') names.pop();
    else if (name !== '.') names.push(name);
  }
  return `/${names.join('/')}`;
}

/** How a path is used, which decides how strictly it is read. */
export interface PathUse {
  /** The path is the prefix of a sequential znode, where a trailing slash is significant. */
  readonly isPrefix?: boolean;
  readonly isWrite?: boolean;
  /** The znode will be deleted, so it must be named: as for rm(1), `.` and `..` are rejected. */
  readonly isDelete?: boolean;
}

/**
 * Returns the path to send for a path that the user typed. Relative paths exist only in the shell.
 * The trailing slash that completion leaves is dropped, but not for a write outside an interactive
 * shell: in a script, `rm -r /app/$NAME` must fail if the variable is empty.
 *
 * @throws UsageError
 */
export function resolvePath({ shell }: Pick<Context, 'shell'>, typed: string, use: PathUse = {}): string {
  if (use.isDelete && /(^|\/)\.\.?\/?$/.test(typed))
    throw new UsageError(
      `refusing to delete "${typed}": the path ends in . or ..; nothing was deleted`,
      'Give the name of the znode, or its absolute path.',
    );
  const path = shell ? joinPath(shell.directory.current, typed) : typed;
  const keepsSlash = use.isPrefix === true || (use.isWrite === true && !shell?.isInteractive);
  return keepsSlash ? path : path.replace(/(?<=[^/])\/$/, '');
}

/** The type of the argument at `index`; undefined if the command takes no such argument. */
export function argumentType({ args, argTypes = [] }: CommandSpec, index: number): ValueType | undefined {
  const declared = args?.split(' ') ?? [];
  if (index >= declared.length && !declared.at(-1)?.includes('...')) return undefined;
  return argTypes[Math.min(index, declared.length - 1)] ?? 'text';
}

/** Running a program under the wrong lock is as harmful as writing to the wrong znode. */
export function writesAtPath(spec: CommandSpec): boolean {
  return spec.isWrite === true || spec.argTypes?.includes('program') === true;
}

/** Resolves every argument and option value that the command declares as a znode path. */
export function resolvePaths(
  spec: CommandSpec,
  context: Pick<Context, 'shell'>,
  args: readonly string[],
  options: Options,
): { readonly args: readonly string[]; readonly options: Options } {
  const isWrite = writesAtPath(spec);
  const resolve = (path: string): string =>
    resolvePath(context, path, { isWrite, isPrefix: options.sequential === true });
  const resolved = args.map((arg, index) => (argumentType(spec, index) === 'znode' ? resolve(arg) : arg));
  if (context.shell && spec.argTypes?.[args.length] === 'znode') resolved.push(resolve('.'));
  const values = { ...options };
  for (const { flags, type } of spec.options ?? []) {
    const name = new Option(flags).attributeName();
    const value = values[name];
    if (type === 'znode' && typeof value === 'string') values[name] = resolve(value);
  }
  return { args: resolved, options: values };
}
