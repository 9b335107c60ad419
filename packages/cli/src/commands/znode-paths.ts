import { Option } from 'commander';
import type { CommandSpec, ValueType } from './command.js';
import type { Context } from './context.js';

type Options = Readonly<Record<string, unknown>>;

/**
 * Resolves `.`, `..` and a relative path against `directory`. An empty path, a doubled slash and a
 * trailing slash are preserved: they often come from an unset variable, and the client rejects them.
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

/** How a path is used, which decides whether a trailing slash is dropped. */
export interface PathUse {
  /** The path is the prefix of a sequential znode, where a trailing slash is significant. */
  readonly isPrefix?: boolean;
  readonly isWrite?: boolean;
}

/**
 * Returns the path to send for a path that the user typed. Relative paths exist only in the shell.
 * The trailing slash that completion leaves is dropped, but not for a write outside an interactive
 * shell: in a script, `rm -r /app/$NAME` must fail if the variable is empty.
 */
export function resolvePath({ shell }: Pick<Context, 'shell'>, typed: string, use: PathUse = {}): string {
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

/** Resolves every argument and option value that the command declares as a znode path. */
export function resolvePaths(
  spec: CommandSpec,
  context: Pick<Context, 'shell'>,
  args: readonly string[],
  options: Options,
): { readonly args: readonly string[]; readonly options: Options } {
  // A command that runs a program is treated as a write: the wrong lock is as bad as the wrong znode.
  const isWrite = spec.isWrite === true || spec.argTypes?.includes('program') === true;
  const resolve = (path: string): string =>
    resolvePath(context, path, { isWrite, isPrefix: options.sequential === true });
  const resolved = args.map((arg, index) => (argumentType(spec, index) === 'znode' ? resolve(arg) : arg));
  const directory = context.shell?.directory.current ?? '/';
  if (directory !== '/' && spec.argTypes?.[args.length] === 'znode') resolved.push(directory);
  const values = { ...options };
  for (const { flags, type } of spec.options ?? []) {
    const name = new Option(flags).attributeName();
    const value = values[name];
    if (type === 'znode' && typeof value === 'string') values[name] = resolve(value);
  }
  return { args: resolved, options: values };
}
