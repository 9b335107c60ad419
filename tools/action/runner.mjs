/**
 * The interface of GitHub's runner: inputs, command files and the job's log. The runner installs no
 * dependencies for an action, so this directory can import only Node.js built-in modules.
 */
import { randomUUID } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { EOL } from 'node:os';

/** @param {string} name @returns {string} */
export function runnerVariable(name) {
  const value = process.env[name];
  if (!value) throw new Error(`${name} is not set. Outside GitHub Actions, use \`zkl cluster start\`.`);
  return value;
}

/** @param {string} name @returns {string} The empty string if the input is not given. */
export function textInput(name) {
  return (process.env[`INPUT_${name.toUpperCase()}`] ?? '').trim();
}

/** @param {string} name @returns {boolean} */
export function booleanInput(name) {
  const text = textInput(name);
  if (!/^(?:true|false|)$/i.test(text))
    throw new Error(`The input ${name} must be true or false, not ${JSON.stringify(text)}.`);
  return text.toLowerCase() === 'true';
}

/**
 * Sets a variable of the later steps, an output of this step, or state for its post step.
 *
 * @param {'GITHUB_ENV' | 'GITHUB_OUTPUT' | 'GITHUB_STATE'} file
 * @param {string} name @param {string} value
 */
export function setValue(file, name, value) {
  const delimiter = randomUUID();
  appendFileSync(runnerVariable(file), [`${name}<<${delimiter}`, value, delimiter, ''].join(EOL));
}

/** Puts a directory first on the PATH of the later steps. @param {string} directory */
export function addPath(directory) {
  appendFileSync(runnerVariable('GITHUB_PATH'), directory + EOL);
}

/** @param {'error' | 'warning'} level @param {string} summary @param {unknown} error */
export function annotate(level, summary, error) {
  const message = `${summary} ${error instanceof Error ? error.message : String(error)}`;
  // After an unescaped line break, the runner would read the rest as another command.
  console.log(`::${level}::${message.replaceAll(/[%\r\n]/g, encodeURIComponent)}`);
}

/**
 * Prints a collapsed section, in which the runner executes no workflow commands.
 *
 * @param {string} title @param {string} text
 */
export function printGroup(title, text) {
  const token = randomUUID();
  console.log([`::group::${title}`, `::stop-commands::${token}`, text, `::${token}::`, '::endgroup::'].join(EOL));
}
