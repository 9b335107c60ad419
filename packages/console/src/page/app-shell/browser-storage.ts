/** The browser's storage. It is undefined if the browser's settings block site data. */

function openStorage(open: () => Storage): Storage | undefined {
  try {
    return open();
  } catch {
    return undefined;
  }
}

export const tabStorage = openStorage(() => sessionStorage);
export const originStorage = openStorage(() => localStorage);

// A proxy can serve several clusters from one origin, so these keys contain the path prefix.
export const TOKEN_KEY = `zkl-token ${location.pathname}`;
export const draftKeyPrefix = (caller: string): string => `zkl-draft ${location.pathname} ${JSON.stringify(caller)} `;
