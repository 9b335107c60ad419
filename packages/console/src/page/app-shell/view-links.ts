/** Each view has an address in the URL fragment, so that no znode path reaches a proxy's log. */

export interface Route {
  /** `''` selects the first page that the caller may use. */
  readonly page: string;
  /** The rest of the address, as an absolute path: `/` if there is none. */
  readonly path: string;
}

export const linkTo = (page: string, path = '/'): string =>
  `#/${page}${path === '/' ? '' : path.split('/').map(encodeURIComponent).join('/')}`;

export function parseRoute(fragment: string): Route {
  const [, page = '', ...names] = fragment.split('/');
  try {
    return {
      page,
      path: `/${names
        .filter((name) => name !== '')
        .map(decodeURIComponent)
        .join('/')}`,
    };
  } catch {
    return { page, path: '/' };
  }
}
