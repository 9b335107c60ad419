import type { Exercise } from './exercises.ts';

/** A student's code for one exercise. */
export interface Solution {
  readonly exercise: Exercise;
  /** The student's file, as messages name it. */
  readonly path: string;
  readonly code: string;
}

/** A fault in a student's file that keeps it from running. The message names the file. */
export class BadSolution extends Error {}

/** The file whose place the solution takes in a bundle, from the repository's root. */
export function placeOf(solution: Solution): string {
  return `packages/course/src/starters/${solution.exercise.file}`;
}

/** Names the student's file and, if it is known, quotes the line, which counts from 1. */
export function pointAt({ path, code }: Solution, line?: number): string {
  const text = line === undefined ? undefined : code.split('\n')[line - 1];
  return text === undefined ? path : `${path}:${line}:  ${text.trim().slice(0, 100)}`;
}
