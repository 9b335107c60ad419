import { signal } from '@preact/signals';
import { linkTo, parseRoute } from './view-links.ts';

export const route = signal(parseRoute(location.hash));
addEventListener('hashchange', () => (route.value = parseRoute(location.hash)));

/** Goes to a view. With `replace`, the browser's history gets no new entry. */
export function navigate(page: string, path: string, { replace = false } = {}): void {
  if (replace) location.replace(linkTo(page, path));
  else location.assign(linkTo(page, path));
}
