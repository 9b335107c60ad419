import type { Credentials } from '../../base/api/credentials.ts';
import { lost } from '../channel/call-results.ts';
import type { Failed } from '../channel/channel.ts';
import type { EndpointAddress } from '../../base/options/endpoint-address.ts';
import { ownRefusal } from '../errors/call-failure.ts';
import { badArguments, flag, onlyKnown } from '../../base/options/validate.ts';
import { backgroundTimeout } from '../../base/runtime/keep-process-alive.ts';
import { bindContext } from '../../base/runtime/async-context.ts';
import { redactText } from '../../base/redaction/error-text.ts';

/** The minimum time between two calls of the token function, however many calls are refused. */
const ASK_PAUSE_MS = 1_000;
const ASK_TIMEOUT_MS = 5_000;
const RENEW_PAUSE_MS = 200;
const LOOPBACK = /^http:\/\/(?:localhost|127(?:\.\d+){3}|\[::1\]):/;

type Token = NonNullable<Credentials['token']>;

/** A bearer token, or the failure of a call that cannot get one. It never rejects. */
export type TokenResult = Promise<string | Failed>;

/**
 * Supplies the bearer token to all channels of a client. It decides to which servers the token may
 * be sent, and renews it before it expires without interrupting calls.
 */
export class TokenSource {
  readonly #token: Token;
  readonly #mayGoTo: (url: string) => boolean;
  #current: TokenResult | undefined;
  /** The last JWT that a server accepted. */
  #accepted: TokenResult | undefined;
  #asking: TokenResult | undefined;
  #answeredAtMs = 0;
  #staleAtMs = Infinity;

  /** @throws {@link BadArgumentsError}, whose message never includes the token. */
  constructor(given: unknown, endpoints: readonly EndpointAddress[]) {
    const credentials: Credentials = typeof given === 'object' ? { ...given } : {};
    onlyKnown('credentials', credentials, ['token', 'clearText']);
    const { token } = credentials;
    const clearText = flag('credentials.clearText', credentials.clearText, false);
    this.#token = typeof token === 'function' ? bindContext(token) : requireToken(token);
    // Behind a tunnel, a discovered loopback address may belong to an unrelated local process.
    this.#mayGoTo = (url) =>
      clearText || url.startsWith('https:') || (LOOPBACK.test(url) && endpoints.some((own) => own.url === url));
    const clear = endpoints.find(({ url }) => !this.#mayGoTo(url));
    if (clear) throw badArguments(notInClearText(clear.address));
  }

  get isRenewable(): boolean {
    return typeof this.#token === 'function';
  }

  /** The token for a call to this server. */
  tokenFor(url: string): TokenResult {
    if (!this.#mayGoTo(url))
      return Promise.resolve({ ...lost(notInClearText(url), undefined, false), variant: 'clearText' });
    const isStale = performance.now() >= Math.max(this.#staleAtMs, this.#answeredAtMs + ASK_PAUSE_MS);
    if (isStale || this.#current === undefined) this.#current = this.#ask();
    return this.#current;
  }

  /** Reacts to the error code of a refused call. */
  onRefused(code: string | undefined): void {
    if (code !== 'CREDENTIALS_REFUSED') return;
    // The servers may not have the issuer's new key yet, so try the previous token once more.
    const before = this.#accepted ?? this.#current;
    this.#staleAtMs = before === this.#current ? 0 : Infinity;
    this.#current = before;
    this.#accepted = undefined;
  }

  /**
   * Fetches a new token before `used` expires, and calls `onRenewed` once it has one. Calls keep
   * using the old token meanwhile, even if the issuer fails. Returns a function that cancels it.
   */
  renew(used: TokenResult, holdsMs: number, onRenewed: () => void): () => void {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const arm = (ms: number): void => {
      timer = backgroundTimeout(() => void look(), Math.max(RENEW_PAUSE_MS, ms));
    };
    const look = async (): Promise<void> => {
      const old = await used;
      const isNew = (token: unknown): boolean => typeof token === 'string' && token !== old;
      // Another stream may have renewed the token already.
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

  #ask(): TokenResult {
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

async function answerOf(token: Token): TokenResult {
  if (typeof token === 'string') return token;
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    const late = new Promise((_, reject) => {
      timer = backgroundTimeout(() => reject(new Error(`No result within ${ASK_TIMEOUT_MS} ms`)), ASK_TIMEOUT_MS);
    });
    return requireToken(await Promise.race([token(), late]));
  } catch (error) {
    const refusal = ownRefusal('CREDENTIALS_REFUSED', `credentials.token failed: ${redactText(String(error), error)}`);
    refusal.detail!.needsNewToken = true;
    return refusal;
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Checks that a token is valid in an HTTP header.
 *
 * @throws {@link BadArgumentsError}, whose message never includes the value.
 */
export function requireToken(value: unknown, what = 'credentials.token'): string {
  const token = typeof value === 'string' ? value.trim() : '';
  if (/^[!-~]{1,8192}$/.test(token)) return token;
  throw badArguments(`${what} is not a valid bearer token`, 'Use 1 to 8,192 ASCII characters without spaces');
}

function notInClearText(address: string): string {
  return `The client does not send a bearer token to ${address} in clear text: use TLS, or set credentials.clearText`;
}
