/** Rules on the text of single files. */
import { pureFolders } from '../layers.mjs';
import { tierOf } from '../testing/tiers.ts';
import { findLines, isGenerated, isTest, isTestHelper, type Finding, type SourceFile } from './repository.ts';

const readmeLinesMax = 150;

/** Words are put together here, so that this file does not report itself. */
const anyOf = (...words: string[]): string => `(?:${words.join('|')})`;

const machinePath = new RegExp(`(?<![\\w.~@-])/${anyOf('wo' + 'rk', 'ro' + 'ot', 'fa' + 'rm', 'Us' + 'ers')}/`);
const registryHost = new RegExp(`\\bregistry\\.${anyOf('npm', 'yarn')}\\w*\\.\\w+`);
const impure = /\bDate\.now\b|\bMath\.random\b|\bnew Date\b|\bperformance\.now\b|\bcrypto\.\w/;

export function isPure(path: string): boolean {
  return pureFolders.some((folder) => path.startsWith(`${folder}/`)) && !isTest(path) && !isTestHelper(path);
}

/** The README is for a first visit. Details belong in the manual. */
function shortReadme({ path, text }: SourceFile): Finding[] {
  const lines = text.split('\n').length - 1;
  if (path !== 'README.md' || lines <= readmeLinesMax) return [];
  return [
    { path, message: `${lines} lines, but the limit is ${readmeLinesMax}: move details to a page of the manual` },
  ];
}

function noMachinePaths(file: SourceFile): Finding[] {
  if (isGenerated(file.path)) return [];
  return [
    ...findLines(file, machinePath, 'a path of one machine'),
    ...findLines(file, registryHost, 'the name of a package registry'),
  ];
}

/** Time and randomness are inputs of pure code. */
function noImpureCalls(file: SourceFile): Finding[] {
  return isPure(file.path) ? findLines(file, impure, 'pure code is given time and randomness as inputs') : [];
}

/** A loop over seeds from a constant, or a constant seed for fast-check, never tries a new case. */
function noConstantSeeds(file: SourceFile): Finding[] {
  if (!file.path.endsWith('.test.ts')) return [];
  const usesFastCheck = /^import .* from 'fast-check'/m.test(file.text);
  const constant = usesFastCheck ? /for \(let seed = \d|\bseed: \d/ : /for \(let seed = \d/;
  const advice = 'use @zkl/dev-tools/seeds, or write `// Fixed seeds, because …` in the line above';
  const lines = file.text.split('\n');
  return findLines(file, constant, `a constant seed: ${advice}`).filter(
    ({ line = 0 }) => lines[line - 2]?.includes('// Fixed seed') !== true,
  );
}

/** A file's name says when it runs. The tag `slow` only takes single tests out of `npm test`. */
function tierByNameOnly(file: SourceFile): Finding[] {
  if (!file.path.endsWith('.test.ts')) return [];
  if (file.path.endsWith('.quick.test.ts')) return [{ path: file.path, message: 'name a quick file x.test.ts' }];
  const ofFile = findLines(
    file,
    /^\W*@module-tag slow\b/,
    'name a file of slow tests x.ci.test.ts or x.nightly.test.ts',
  );
  if (tierOf(file.path) === 'quick') return ofFile;
  const advice = 'only `npm test` skips slow tests: remove the tag, or move the test to a file x.nightly.test.ts';
  return [...ofFile, ...findLines(file, /\btags: (?:\[[^\]]*)?'slow'/, advice)];
}

export const textRules = [shortReadme, noMachinePaths, noImpureCalls, noConstantSeeds, tierByNameOnly];
