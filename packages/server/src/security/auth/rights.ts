/** Rights at a path, a bit each. */
export const READ = 1;
export const WRITE = 2;
export const ADMIN = 4;
/** To ask whether a node exists. It comes with `read`, and with any grant further down. */
export const EXISTS = 8;

/** What each word of a grant allows. */
export const PATH_RIGHTS = {
  read: READ | EXISTS,
  write: WRITE,
  admin: ADMIN | WRITE | READ | EXISTS,
} as const;

export type PathRight = keyof typeof PATH_RIGHTS;
export const PATH_RIGHT_NAMES = Object.keys(PATH_RIGHTS) as readonly PathRight[];

export const CLUSTER_RIGHT_NAMES = ['observe', 'operate'] as const;
export type ClusterRight = (typeof CLUSTER_RIGHT_NAMES)[number];

/** The bits of a list of words. */
export function rightsOf(words: readonly PathRight[]): number {
  return words.reduce((bits, word) => bits | PATH_RIGHTS[word], 0);
}

/** The words that a grant needs to allow these bits. */
export function wordsOf(rights: number): string {
  if ((rights & ADMIN) !== 0) return 'admin';
  if ((rights & WRITE) === 0) return 'read';
  return rights === WRITE ? 'write' : 'read and write';
}
