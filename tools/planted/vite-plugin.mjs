import { plant } from './plant.mjs';

/** A Vite plugin that injects the planted bugs into the sources that Vitest loads. */
export const plantedBugs = {
  name: 'zkl-planted-bugs',
  enforce: /** @type {const} */ ('pre'),
  /** @param {string} code @param {string} id */
  transform(code, id) {
    const planted = plant(id.replace(/[?#].*$/, ''), code);
    return planted === undefined ? undefined : { code: planted, map: null };
  },
};
