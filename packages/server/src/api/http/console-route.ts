import type * as WebConsole from '@zkl/console';
import type { HttpRequest, HttpResponse } from './http-types.ts';

const DISABLED = {
  off: 'The web console is disabled. Start the server with --console on, or run zkl console.\n',
  auto: 'The web console is disabled, because anyone who can reach this server has full access. Set an access policy, start the server with --console on, or run zkl console.\n',
};

/** Imported on demand, so that a server without the console has no copy of its files. */
export const importConsole = (): Promise<typeof WebConsole> => import('@zkl/console');

/** True for the paths of the web console's static files, and for those that redirect to them. */
export function isConsolePath(path: string): boolean {
  return path === '/' || path === '/console' || path.startsWith('/console/');
}

export type ServeConsole = (path: string, request: HttpRequest, response: HttpResponse) => void;

/** Whether the console is served. `isOpen`: everybody who reaches the port has full access. */
export function servesConsole(option: 'auto' | 'on' | 'off', isOpen: boolean): boolean {
  return option === 'on' || (option === 'auto' && !isOpen);
}

/**
 * Serves the web console according to the option `console`. A policy reload can change `isOpen`.
 */
export function consoleRoute(option: 'auto' | 'on' | 'off', isOpen: () => boolean): ServeConsole {
  return (path, request, response) => {
    if (option !== 'on' && !servesConsole(option, isOpen())) {
      response.writeHead(404, { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' });
      response.end(DISABLED[option]);
      return;
    }
    importConsole()
      .then(({ serveConsole }) => serveConsole(path, request, response))
      .catch(() => response.destroy());
  };
}
