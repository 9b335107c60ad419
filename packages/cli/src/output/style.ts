import { styleText, type InspectColor } from 'node:util';

/** The output colours, named by meaning. With colours disabled, each returns its text unchanged. */
export interface Style {
  readonly good: (text: string) => string;
  readonly bad: (text: string) => string;
  readonly strong: (text: string) => string;
  /** For secondary text, such as labels and times. */
  readonly quiet: (text: string) => string;
  /** For a command's result, such as values and names. */
  readonly value: (text: string) => string;
  readonly warn: (text: string) => string;
  readonly plain: (text: string) => string;
}

/** The inputs that determine whether colours are used. */
export interface ColorConditions {
  /** Node leaves it undefined on a pipe. */
  readonly isTTY: boolean | undefined;
  readonly environment: NodeJS.ProcessEnv;
}

/**
 * Colours only on a terminal that has them, and never with `NO_COLOR` set to anything
 * (https://no-color.org).
 */
export function wantsColors({ isTTY, environment }: ColorConditions): boolean {
  return isTTY === true && !environment.NO_COLOR && environment.TERM !== 'dumb';
}

export function createStyle(colors: boolean): Style {
  // `styleText` throws for a value that is no string, which would show only on a terminal.
  const paint = (format: InspectColor): Style['plain'] =>
    colors ? (text) => styleText(format, String(text), { validateStream: false }) : String;
  const [good, bad, warn] = [paint('green'), paint('red'), paint('yellow')];
  return { good, bad, warn, strong: paint('bold'), quiet: paint('dim'), value: paint('cyan'), plain: String };
}
