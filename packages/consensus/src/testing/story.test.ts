import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { runStory } from './story.ts';

const DISABLED_RULES = /^(cluster \d+) without .*$/m;

const folder = new URL('../../testdata/', import.meta.url);
const files = readdirSync(folder).filter((name) => name.endsWith('.txt'));

/**
 * With `ZKL_STORIES=rewrite`, each file's expected output is replaced with the actual output.
 * Review the diff before you commit it.
 */
const isRewriting = process.env['ZKL_STORIES'] === 'rewrite';

describe('the scripted protocol scenarios', () => {
  it('scenario scripts exist in the testdata directory', () => {
    expect(files.length).toBeGreaterThan(10);
  });

  for (const name of files) {
    const url = new URL(name, folder);
    const text = readFileSync(url, 'utf8');
    const tags = DISABLED_RULES.test(text) ? ['planted-bug'] : [];
    it(`the scenario script ${name} produces its recorded output`, { tags }, () => {
      const played = runStory(text);
      expect(played).not.toContain('consensus assertion failed');
      if (isRewriting) writeFileSync(url, played);
      else expect(played).toBe(text);
    });
  }

  it('that disable a protocol rule have a different outcome with the rule enabled', () => {
    const texts = files.map((name) => readFileSync(new URL(name, folder), 'utf8'));
    const withRules = texts.map((text) => text.replace(DISABLED_RULES, '$1'));
    const changed = withRules.filter((text, index) => text !== texts[index]);
    expect(changed.length).toBeGreaterThan(0);
    expect(changed.filter((text) => runStory(text) === text)).toEqual([]);
  });

  it('detect an output that differs from the expected one', () => {
    const text = 'cluster 1\nsettle\n----\nnothing\n';
    expect(runStory(text)).not.toBe(text);
  });
});
