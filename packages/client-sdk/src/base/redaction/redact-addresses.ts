/**
 * HTTP clients and `exec` quote whole addresses in their errors. The user, password, path and query
 * of an address can all be credentials, and may be unescaped, so `URL` cannot find them.
 */

/**
 * Captures `://`, whose slashes JSON may escape; a `user:password@` that cannot be a host and port,
 * whatever its password contains; and the rest up to white space. The bound keeps the time linear.
 */
const ADDRESS = /(?<!\bfile)(:\\?\/\\?\/)([^\s:/?#;@[]*:(?!\s|\d{1,5}\b)[^@\n]{0,256}@)?(\S*)/g;
/** In a command line, an address with a query is quoted, and can then contain spaces. */
const QUOTED_WITH_QUERY = /(["'])https?:\/\/[^\s"'?]*\?[^"'\n]*\1/g;
/** What is left of a query whose address has no scheme, or an unescaped space. */
const PARAMETERS = /([?&][\w.%[\]-]{1,64}=)[^\s"')>]+/g;
/** Begins a path, a query, a fragment, or a property of a database's connection string. */
const AFTER_HOSTS = /[/\\?#]|[;,]\w+=/;
const HOSTS = /^(?:(?:^|,)(?:\[[\w:.%]+\]|[\p{L}\w.-]+)(?::\d{1,5}\b)?){0,64}/u;
const CLOSING_PUNCTUATION = /["')>.,;:]{0,3}$/;
/** A stack frame of V8, or of Firefox and Safari. */
const FRAME = /^(?: {4}at .*|[^\s:@]*@\S*):\d+:\d+\)?$/;

/** Reduces each address in a text to its scheme, hosts and ports. `file:` URLs keep their path. */
export function redactAddresses(text: string): string {
  const escaped = text.replace(QUOTED_WITH_QUERY, (address) => address.replaceAll(' ', '%20'));
  const redacted = escaped.replace(ADDRESS, (_, slashes: string, user: string | undefined, rest: string) => {
    const end = rest.search(CLOSING_PUNCTUATION);
    return slashes + hostsOf(rest.slice(0, end), user !== undefined) + rest.slice(end);
  });
  return redacted.replace(PARAMETERS, '$1…');
}

function hostsOf(address: string, hadUser: boolean): string {
  const authority = address.split(AFTER_HOSTS, 1)[0]!;
  const start = authority.lastIndexOf('@') + 1;
  const hosts = HOSTS.exec(authority.slice(start))![0];
  const rest = address.slice(start + hosts.length);
  if (rest === '' || rest === '/') return hosts + rest;
  // Before a later `@`, what looks like a host may be a piece of a password or token.
  const isAmbiguous = rest.includes('@') && (hadUser || start > 0 || !/[.[]|^localhost/.test(hosts));
  return isAmbiguous || hosts === '' ? '…' : `${hosts}/…`;
}

/** Like {@link redactAddresses}, but a frame keeps the path of its script, without a query. */
export function redactStack(stack: string): string {
  return stack.replace(/.+/g, (line) =>
    FRAME.test(line) ? line.replace(/(?<=\/\/)[^/]*@|\?.*(?=:\d+:\d)/g, '') : redactAddresses(line),
  );
}
