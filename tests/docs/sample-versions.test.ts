import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { SAMPLE_VERSION } from '../../tools/release/release.ts';

const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const { version } = JSON.parse(read('package.json')) as { version: string };

// The chart refuses some of its values with an image of an earlier release.
it.each(['install', 'operating/deploy', 'operating/kubernetes'])(
  'the images and tarballs in docs/%s.md have the version of the packages',
  (page) => {
    expect(new Set(read(`docs/${page}.md`).match(SAMPLE_VERSION))).toEqual(new Set([version]));
  },
);
