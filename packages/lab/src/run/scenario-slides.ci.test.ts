import { readdirSync, readFileSync } from 'node:fs';
import { formatZxid, ZXID_ZERO } from '@zkl/consensus';
import { expect, it } from 'vitest';
import { slidesOf } from './scenario-slides.ts';

const folder = new URL('../../../consensus/testdata/', import.meta.url);

it.each(readdirSync(folder).filter((name) => name.endsWith('.txt')))(
  "the slides of %s match the scenario's expected output",
  (name) => {
    const text = readFileSync(new URL(name, folder), 'utf8');
    const told = [...text.matchAll(/^----\n((?:.+\n)*)/gm)].flatMap(([, lines]) => lines!.trim().split('\n'));
    const slides = slidesOf(text);
    expect(slides.flatMap(({ outcome }) => outcome)).toEqual(told.filter((line) => line !== 'nothing'));
    for (const { outcome, frame } of slides.filter(({ command }) => command === 'status')) {
      expect(frame.servers.map(({ last }) => formatZxid(last?.zxid ?? ZXID_ZERO))).toEqual(
        outcome.map((line) => /, log (\w+)/.exec(line)![1]),
      );
    }
  },
);
