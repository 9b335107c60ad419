/**
 * Reads the right and wrong answers in `testdata`, with which the graders are tested.
 *
 * An answer begins with `=== right: NAME` or `=== wrong: NAME`, and an optional description. The
 * first one of a file is the reference, which changes the starter. Every other answer changes the
 * reference. The changes are:
 *
 * - `--- FUNCTION`: the new body of that function or method.
 * - `--- helpers`: declarations to add to the file.
 * - `--- replace`: two lines, of which the second replaces the text of the first.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { starterOf, type Exercise } from './exercises.ts';
import type { Solution } from './student-solution.ts';

export interface Answer extends Solution {
  readonly name: string;
  readonly isRight: boolean;
}

export function answersTo(exercise: Exercise): Answer[] {
  const text = readFileSync(join(import.meta.dirname, 'testdata', `answers-${exercise.number}.txt`), 'utf8');
  const answers: Answer[] = [];
  for (const [name, parts] of sectionsOf(text, '===')) {
    if (!/^(?:right|wrong): /.test(name)) throw new Error(`"${name}" must begin with "right: " or "wrong: ".`);
    const code = sectionsOf(parts, '---').reduce(applyPart, answers[0]?.code ?? starterOf(exercise));
    answers.push({ exercise, path: exercise.file, code, name, isRight: name.startsWith('right') });
  }
  return answers;
}

export function referenceOf(exercise: Exercise): Answer {
  return answersTo(exercise)[0]!;
}

type Section = readonly [title: string, body: string];

function sectionsOf(text: string, mark: string): Section[] {
  const [, ...sections] = text.split(new RegExp(`^${mark} `, 'm'));
  return sections.map((section) => {
    const [title = '', ...lines] = section.trimEnd().split('\n');
    return [title, lines.join('\n')];
  });
}

function applyPart(code: string, [title, body]: Section): string {
  if (title === 'helpers') return `${code}\n${body}\n`;
  if (title === 'replace') {
    const [from = '', to = ''] = body.split('\n');
    if (!code.includes(from)) throw new Error(`The reference answer has no "${from}".`);
    return code.replaceAll(from, () => to);
  }
  const whole = new RegExp(`^(( *)(?:export function )?${title}\\(.*\\{)$[^]*?^\\2\\}`, 'm');
  if (!whole.test(code)) throw new Error(`The starter has no function ${title}.`);
  return code.replace(
    whole,
    (_, head: string, indent: string) => `${head}\n${body.replace(/^/gm, `${indent}  `)}\n${indent}}`,
  );
}
