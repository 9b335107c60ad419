/**
 * A moment of a run, and its encoding as a URL fragment.
 *
 * The fragment has these fields:
 *
 * - `seed=4`: a cluster without random faults.
 * - `storm=45`: seed 45 of `npm run vopr -- --level core`, which prints such a link for each
 *   failure.
 * - `servers=7`: 1 to 9 servers.
 * - `members=on`, `members=off`: whether the members change during a storm; without it, the seed
 *   decides.
 * - `do=TIME:ACTION,…`: up to 500 of `kill.N`, `start.N`, `freeze.N`, `wake.N`, `part.N`, `join.N`,
 *   `cut.N-M`, `mend.N-M`, `bugs.NAMES`. With `seed`, `voters.345` asks the leader to make servers
 *   3, 4 and 5 the voters, and the others observers.
 * - `at=4100`: the moment, in quarters of a simulated millisecond; without it, a storm opens
 *   shortly before its failure.
 * - `bugs=a+b`: planted bugs that are enabled from the start.
 * - `rules=2170`, `rules=off`: the invariants are checked only before this time, or never.
 * - `lesson=2&guess=1&at=2500`: a lesson, the answer that was chosen, and the moment.
 * - `story=NAME&slide=3`: a slide of a story.
 */

/**
 * The end of virtual time, after about 25 minutes of playback. It limits memory and replay time.
 */
export const TIME_MAX = 200_000;
export const ACTIONS_MAX = 500;
const SERVERS_MAX = 9;

export type ServerVerb = 'kill' | 'start' | 'freeze' | 'wake' | 'part' | 'join';

/**
 * What can be done to a cluster. `bugs` names all planted bugs that are on from then on. `voters`
 * asks the leader for a membership change, with one digit for each new voter.
 */
export type Command = `${ServerVerb | 'voters'}.${number}` | `${'cut' | 'mend'}.${number}-${number}` | `bugs.${string}`;

export interface Action {
  readonly at: number;
  readonly command: Command;
}

/** Everything that determines a run. */
export interface Setup {
  /** `calm` has no random faults. `storm` has the random faults of a seed of `npm run vopr`. */
  readonly mode: 'calm' | 'storm';
  readonly seed: number;
  /** The number of servers. Default: five in a `calm` run, and drawn from the seed in a `storm`. */
  readonly servers?: number | undefined;
  /** Whether the members change in a storm. If omitted, the seed decides. */
  readonly members?: boolean | undefined;
  /** Planted bugs that are on from the start, joined by `+`. */
  readonly bugs: string;
  /** The invariants are checked before this time: never for 0, and always for `Infinity`. */
  readonly rulesUntil: number;
  /** The user's actions, sorted by time. */
  readonly actions: readonly Action[];
}

export interface Moment extends Setup {
  /** In units of virtual time. If omitted, the run opens at its first interesting moment. */
  readonly at?: number | undefined;
}

/** The error for an invalid link. Its message says which part cannot be read. */
export class BadLink extends Error {}

/** For example `#seed=4&do=2100:kill.5,3400:start.5&at=3500`. */
export function formatMoment({ mode, seed, servers, members, bugs, rulesUntil, actions, at }: Moment): string {
  const fields = {
    [mode === 'storm' ? 'storm' : 'seed']: seed,
    servers,
    members: members === undefined ? '' : members ? 'on' : 'off',
    bugs,
    rules: rulesUntil === Infinity ? '' : rulesUntil || 'off',
    do: actions.map((action) => `${action.at}:${action.command}`).join(','),
    at: at === undefined ? '' : Math.floor(at),
  };
  const given = Object.entries(fields).filter(([, value]) => value !== undefined && value !== '');
  return `#${given.map((field) => field.join('=')).join('&')}`;
}

/** Parses the fields of a URL fragment. A plus sign is not decoded as a space. */
export function fieldsOf(link: string): URLSearchParams {
  return new URLSearchParams(link.slice(link.indexOf('#') + 1).replaceAll('+', '%2B'));
}

/** @throws {BadLink} If a field would be ignored, because it is not one of these or is repeated. */
export function allowOnly(fields: URLSearchParams, names: readonly string[]): void {
  for (const name of fields.keys()) {
    if (!names.includes(name))
      throw new BadLink(`it cannot have the field "${name.slice(0, 40)}", only ${names.join(', ')}`);
    if (fields.getAll(name).length > 1) throw new BadLink(`it has the field "${name}" twice`);
  }
}

/** @throws {BadLink} */
export function parseMoment(link: string): Moment {
  const fields = fieldsOf(link);
  const number = (name: string, min: number, max: number): number | undefined => {
    const text = fields.get(name);
    return text === null ? undefined : wholeNumber(name, text, min, max);
  };
  const mode = fields.has('storm') ? 'storm' : 'calm';
  const seed = number(mode === 'storm' ? 'storm' : 'seed', 0, Number.MAX_SAFE_INTEGER);
  if (seed === undefined) throw new BadLink('it has no seed');
  allowOnly(fields, [...(mode === 'storm' ? ['storm', 'members'] : ['seed']), 'servers', 'bugs', 'rules', 'do', 'at']);
  const bugs = fields.get('bugs') ?? '';
  if (!COMMAND.test(`bugs.${bugs}`)) throw new BadLink('"bugs" takes names of planted bugs, joined by +');
  const members = fields.get('members');
  if (members !== null && members !== 'on' && members !== 'off') throw new BadLink('"members" must be on or off');
  return {
    mode,
    seed,
    servers: number('servers', 1, SERVERS_MAX),
    members: members === null ? undefined : members === 'on',
    bugs,
    rulesUntil: parseRules(fields.get('rules')),
    actions: parseActions(fields.get('do') ?? ''),
    at: number('at', 0, TIME_MAX),
  };
}

/** @throws {BadLink} */
export function wholeNumber(name: string, text: string, min: number, max: number): number {
  const value = /^\d+$/.test(text) ? Number(text) : NaN;
  if (value >= min && value <= max) return value;
  throw new BadLink(`"${name}" must be an integer from ${min} to ${max}`);
}

const COMMAND =
  /^(?:(?:kill|start|freeze|wake|part|join)\.[1-9]|(?:cut|mend)\.([1-9])-(?!\1)[1-9]|voters\.[1-9]{1,9}|bugs\.[a-z+-]{0,300})$/;

function parseRules(text: string | null): number {
  if (text === null) return Infinity;
  if (text === 'off') return 0;
  if (!/^\d+$/.test(text)) throw new BadLink('"rules" must be off, or a time');
  return wholeNumber('rules', text, 0, TIME_MAX);
}

function parseActions(text: string): Action[] {
  const parts = text === '' ? [] : text.split(',');
  if (parts.length > ACTIONS_MAX) throw new BadLink(`it has more than ${ACTIONS_MAX} actions`);
  const actions = parts.map((part) => {
    const [, at = '', command = ''] = /^(.*?):(.*)$/.exec(part) ?? [];
    if (!COMMAND.test(command)) throw new BadLink(`"${part.slice(0, 40)}" is not an action like 2100:kill.5`);
    return { at: wholeNumber('do', at, 0, TIME_MAX), command: command as Command };
  });
  return actions.sort((a, b) => a.at - b.at);
}

/** The setup without what the user did after `at`: the actions, and switching the checks off. */
export function rewind(setup: Setup, at: number): Setup {
  return {
    ...setup,
    rulesUntil: setup.rulesUntil <= at ? setup.rulesUntil : Infinity,
    actions: setup.actions.filter((action) => action.at <= at),
  };
}

/** The servers that a command names. */
export function serversOf(command: Command): number[] {
  return (command.match(/\d/g) ?? []).map(Number);
}
