/** Signing in and out. A token is kept in memory, or on request in `sessionStorage`. */
import { batch } from '@preact/signals';
import type { Client } from '@zkl/client-sdk/web';
import { adoptClient, caller, connect, forgetCaller, isOtherCaller, recordIdentity } from './connection.ts';
import { originStorage, tabStorage, TOKEN_KEY } from './browser-storage.ts';

/**
 * The secret of `zkl console` is worthless once that process has ended, so it may outlive the tab.
 * A link that is opened in a new tab then works.
 */
const SECRET_KEY = 'zkl-console-secret';
const LOGIN_FRAGMENT = /^#code=([\w-]+)$/;

/** The SDK sends a token without TLS only to a loopback address. */
export const acceptsTokens =
  location.protocol === 'https:' || /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/.test(location.hostname);

let proxySecret = originStorage?.getItem(SECRET_KEY) ?? undefined;

/** True if `zkl console` serves this page, and adds the credentials to its calls. */
export const isProxied = (): boolean => proxySecret !== undefined;

/**
 * Sends the token in a header of its own. A proxy with basic authentication rejects a request whose
 * `authorization` is a bearer token, and passes its own credentials on if there is none.
 */
function avoidAuthorizationHeader(): void {
  const send = fetch;
  globalThis.fetch = (address, request) => {
    const headers = new Headers(request?.headers);
    headers.set('zkl-authorization', headers.get('authorization') ?? 'none');
    headers.delete('authorization');
    return send(address, { ...request, headers });
  };
}

/** Redeems the link that `zkl console` has printed, or continues with stored credentials. */
export async function restoreCredentials(): Promise<void> {
  const code = LOGIN_FRAGMENT.exec(location.hash)?.[1];
  addEventListener('hashchange', () => LOGIN_FRAGMENT.test(location.hash) && location.reload());
  if (code !== undefined) {
    history.replaceState(null, '', location.pathname);
    const request = { method: 'POST', headers: { authorization: `Bearer ${code}` } };
    const response = await fetch('login', request).catch(() => undefined);
    if (response?.ok) {
      proxySecret = await response.text();
      originStorage?.setItem(SECRET_KEY, proxySecret);
    }
  }
  if (proxySecret === undefined) avoidAuthorizationHeader();
  const token = proxySecret ?? tabStorage?.getItem(TOKEN_KEY);
  if (token) adoptClient(connect(token));
}

function connectAs(token: string): Client {
  try {
    return connect(token);
  } catch (cause) {
    throw new Error('This is not a token. Paste only the token, without spaces or other text.', {
      cause,
    });
  }
}

/**
 * Switches to a token, if the server accepts it.
 *
 * @throws An error for the user if the token is refused.
 */
export async function signIn(token: string, { keep }: { readonly keep: boolean }): Promise<void> {
  const next = connectAs(token);
  try {
    const found = await next.cluster.whoami();
    if (found.caller === '') throw new Error(`The token was refused: ${found.note}`);
    if (isOtherCaller(found.caller))
      throw new Error(`This token belongs to ${found.caller}, not to ${caller.peek()}. Sign out to change the caller.`);
    if (keep) tabStorage?.setItem(TOKEN_KEY, token);
    else tabStorage?.removeItem(TOKEN_KEY);
    batch(() => {
      adoptClient(next);
      recordIdentity(found);
    });
  } catch (error) {
    void next.close();
    throw error;
  }
}

export function forgetCredentials(): void {
  tabStorage?.removeItem(TOKEN_KEY);
  originStorage?.removeItem(SECRET_KEY);
  forgetCaller();
}
