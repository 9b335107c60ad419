/** A PEM header or its base64, a token of `zkl auth token` or its base64, or a JWT. */
const CREDENTIAL = /-----BEGIN |LS0tLS1CRUdJT|\bzkl_[\w-]{43}|\bemtsX[\w+/]{57}|\beyJ[\w-]+\.eyJ/;

/**
 * Why a file cannot be opened, if its name is a credential. The caller must then print neither the
 * name nor the error of the file system, which repeats it.
 */
export function pathHint(path: string): string | undefined {
  return CREDENTIAL.test(path) ? 'it is a certificate, a key or a token, not a path: save it in a file' : undefined;
}
