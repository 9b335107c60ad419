import type { Credentials } from '../api/credentials.js';
import { lost } from '../channel/call-results.js';
import type { Failed } from '../channel/channel.js';
import type { EndpointAddress } from '../cluster/endpoint-address.js';
import { ownRefusal } from '../errors/call-failure.js';
import { badArguments, flag, onlyKnown } from '../options/validate.js';

/** However many calls are refused, the issuer is asked only once in this time. */
const ASK_PAUSE_MS = 1_000;
const ASK_TIMEOUT_MS = 5_000;
const RENEW_PAUSE_MS = 200;
const LOOPBACK = /^http:\/\/(?:localhost|127(?:\.\d+){3}|\[::1\]):/;

type Token = NonNullable<Credentials['token']>;

/** A token, or why a call cannot have one. It never rejects. */
export type TokenAnswer = Promise<string | Failed>;

/** The token of a client, for all of its channels: where it may go, and when it is replaced. */
export class TokenSource {
  readonly #token: Token;
  readonly #mayGoTo: (url: string) => boolean;
  #current: TokenAnswer | undefined;
  /** The last signed token that a server took. */
  #accepted: TokenAnswer | undefined;
  #asking: TokenAnswer | undefined;
  #answeredAtMs = 0;
  #staleAtMs = Infinity;

  /** @throws {@link BadArgumentsError}, which never shows the token. */
  constructor(given: unknown, endpoints: readonly EndpointAddress[]) {
    const credentials: Credentials = typeof given === 'object' ? { ...given } : {};
    onlyKnown('credentials', credentials, ['token', 'clearText']);
    const { token } = credentials;
    const clearText = flag('credentials.clearText', credentials.clearText, false);
    this.#token = typeof token === 'function' ? token : requireToken(token);
    // Behind a tunnel, a loopback address that the cluster told is some other program's.
    this.#mayGoTo = (url) =>
      clearText || url.startsWith('https:') || (LOOPBACK.test(url) && endpoints.some((own) => own.url === url));
    const clear = endpoints.find(({ url }) => !this.#mayGoTo(url));
    if (clear) throw badArguments(notInClearText(clear.address));
  }

  /** For a call to this server. */
  tokenFor(url: string): TokenAnswer {
    if (!this.#mayGoTo(url)) return Promise.resolve(lost(notInClearText(url), undefined, false));
    const isStale = performance.now() >= Math.max(this.#staleAtMs, this.#answeredAtMs + ASK_PAUSE_MS);
    if (isStale || this.#current === undefined) this.#current = this.#ask();
    return this.#current;
  }

  /** A call was refused with this code. */
  onRefused(code: string | undefined): void {
    if (code !== 'CREDENTIALS_REFUSED') return;
    // Servers may not have the issuer's new key yet: the token before gets one more try.
    const before = this.#accepted ?? this.#current;
    this.#staleAtMs = before === this.#current ? 0 : Infinity;
    this.#current = before;
    this.#accepted = undefined;
  }

  /**
   * Gets another token before one runs out, and calls back once it is there. Calls go on with the
   * old one meanwhile, also when the issuer fails. Returns how to stop.
   */
  renew(used: TokenAnswer, holdsMs: number, onRenewed: () => void): () => void {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const arm = (ms: number): void => {
      timer = setTimeout(() => void look(), Math.max(RENEW_PAUSE_MS, ms));
      (timer as { unref?: () => void }).unref?.();
    };
    const look = async (): Promise<void> => {
      const old = await used;
      const isNew = (token: unknown): boolean => typeof token === 'string' && token !== old;
      // Another stream may have asked already.
      const isRenewed = isNew(await this.#current) || isNew(await this.#ask());
      if (timer === undefined) return;
      if (isRenewed) onRenewed();
      else arm(holdsMs / 50);
    };
    if (used === this.#current) this.#staleAtMs = performance.now() + holdsMs;
    this.#accepted = used;
    arm(holdsMs * 0.8);
    return () => {
      clearTimeout(timer);
      timer = undefined;
    };
  }

  #ask(): TokenAnswer {
    return (this.#asking ??= answerOf(this.#token).then((answer) => {
      if (typeof answer === 'string') {
        this.#current = this.#asking;
        this.#staleAtMs = Infinity;
      } else if (this.#current === this.#asking) this.#staleAtMs = 0;
      this.#answeredAtMs = performance.now();
      this.#asking = undefined;
      return answer;
    }));
  }
}

async function answerOf(token: Token): TokenAnswer {
  if (typeof token === 'string') return token;
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    const late = new Promise((_, reject) => {
      timer = setTimeout(() => reject(new Error(`No result within ${ASK_TIMEOUT_MS} ms`)), ASK_TIMEOUT_MS);
    });
    return requireToken(await Promise.race([token(), late]));
  } catch (error) {
    return ownRefusal('CREDENTIALS_REFUSED', `credentials.token failed: ${String(error)}`);
  } finally {
    clearTimeout(timer);
  }
}

/** Only what a header can hold. @throws {@link BadArgumentsError}, which never shows the value. */
export function requireToken(value: unknown, what = 'credentials.token'): string {
  const token = typeof value === 'string' ? value.trim() : '';
  if (/^[!-~]{1,8192}$/.test(token)) return token;
  throw badArguments(`${what} is not a valid bearer token`, 'Use 1 to 8,192 ASCII characters without spaces');
}

function notInClearText(address: string): string {
  return `The client does not send a bearer token to ${address} in clear text: use TLS, or set credentials.clearText`;
}
