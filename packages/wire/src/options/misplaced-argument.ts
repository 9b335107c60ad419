/**
 * Finds arguments that a public function would drop: a value of another kind in place of its
 * options, and options after its last parameter. What an event, a timer, a promise or a collection
 * passes to a callback is accepted, so that any function can still be used as one.
 */

/**
 * The names of the options of calls. A callback's argument, such as a stat or a job's context, can
 * have some of them, but always has other fields too.
 */
const OPTION_NAME =
  /Ms$|Max$|^(if|with|on|retry)[A-Z]|^(signal|version|mzxid|mode|sequential|parents|ephemeral|create|consistency|at|atLeast|until|limit|pageSize|startAfter|cursor|scope|from|snapshot|data|path|schema|default|reentrant|endsWithConnection|serverId|endpoint|scheduledAt)$/;

/** Unlike `instanceof`, this works across realms, as under Jest. */
function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/**
 * Returns the message for a misplaced argument, if there is one. It shows no value, because options
 * can hold secrets.
 *
 * @param usage - The right call, such as `set(path, data, options)`.
 * @param options - What is in the place of the options; undefined if the function has none.
 * @param extra - The argument after the last parameter.
 * @param isSetup - The function configures a client, a server or a job. Any fields of `extra` then
 *   count as options, since they may have the names that another library uses.
 */
export function misplacedArgument(
  usage: string,
  options: unknown,
  extra: unknown,
  isSetup = false,
): string | undefined {
  if (extra === undefined && (options === undefined || options?.constructor === Object)) return undefined;
  const extraKind = kindOf(extra);
  // `map` and `forEach` pass a key and the collection.
  if (/^(Array|Set|Map)$/.test(extraKind)) return undefined;
  // An instance of a class is a request or an injected service.
  const isPlain = extraKind === 'Object' && ((extra as object).constructor?.name ?? 'Object') === 'Object';
  const names = isPlain ? Object.keys(extra as object) : [];
  const isLate =
    (extraKind === 'AbortSignal' && options !== undefined) ||
    (names.length > 0 && (isSetup || names.every((name) => OPTION_NAME.test(name))));
  if (!isLate && !isOtherKind(options)) return undefined;
  const problem = isLate ? 'they follow its last parameter' : `expected an object, got ${kindOf(options)}`;
  return `Invalid options for ${usage.split('(')[0]}: ${problem}. Call ${usage}`;
}

function isOtherKind(options: unknown): boolean {
  // A signal handler gets the name of the signal.
  if (typeof options === 'string') return !/^(SIG|$)/.test(options);
  // These ask for nothing: `false` comes from `condition && options`, and -1 is "any version".
  if (options === false || options === -1) return false;
  return /Function$|^Temporal\.|^(Number|BigInt|Boolean|Promise|AbortSignal|URL|Map)$/.test(kindOf(options));
}
