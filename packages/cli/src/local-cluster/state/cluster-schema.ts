/**
 * The content of `cluster.json`. It is checked without zod, because every command on a local
 * cluster reads this file, and loading zod would take a fifth of such a command's time.
 */
import { CLUSTER_SIZE_MAX } from '../cluster-size.ts';

/** Returns the value, or throws an error that names `place`, its path in the file. */
type Check<T> = (value: unknown, place: string) => T;
type Checks = Readonly<Record<string, Check<unknown>>>;
type Fields<Required extends Checks, Optional extends Checks> = {
  [Key in keyof Required]: ReturnType<Required[Key]>;
} & { [Key in keyof Optional]?: ReturnType<Optional[Key]> | undefined };

function checkOf<T>(expected: string, isValid: (value: unknown) => boolean): Check<T> {
  return (value, place) => {
    if (!isValid(value)) throw new Error(`${place || 'its content'} must be ${expected}`);
    return value as T;
  };
}

function string(expected: string, pattern: RegExp): Check<string> {
  return checkOf(expected, (value) => typeof value === 'string' && pattern.test(value));
}

function integer(max: number): Check<number> {
  const isValid = (value: unknown): boolean => Number.isInteger(value) && Number(value) >= 1 && Number(value) <= max;
  return checkOf(`an integer from 1 to ${max}`, isValid);
}

function literal<const T extends number | boolean>(wanted: T): Check<T> {
  return checkOf(String(wanted), (value) => value === wanted);
}

function nullable<T>(check: Check<T>): Check<T | null> {
  return (value, place) => (value === null ? null : check(value, place));
}

const anyObject = checkOf<Record<string, unknown>>(
  'an object',
  (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
);

function object<Required extends Checks, Optional extends Checks>(
  required: Required,
  optional: Optional,
): Check<Fields<Required, Optional>> {
  const checks = new Map(Object.entries({ ...required, ...optional }));
  return (value, place) => {
    const fields = anyObject(value, place);
    for (const key of Object.keys({ ...required, ...fields })) {
      const inner = place === '' ? key : `${place}.${key}`;
      const check = checks.get(key);
      if (check === undefined) throw new Error(`${inner} is not a known key`);
      if (fields[key] !== undefined || key in required) check(fields[key], inner);
    }
    return fields as Fields<Required, Optional>;
  };
}

const anyString = string('a string', /^/);
const nonEmpty = string('a string that is not empty', /./s);
const digits = string('a string of 1 to 20 digits', /^\d{1,20}$/);

export const checkFolderIdentity = object({ path: nonEmpty, device: digits, inode: digits }, {});

export const checkMember = object(
  {
    id: integer(65_535),
    host: nonEmpty,
    port: integer(65_535),
    dataFolder: nonEmpty,
    logFile: nonEmpty,
    process: nullable(object({ pid: integer(Number.MAX_SAFE_INTEGER), startTime: nonEmpty }, {})),
  },
  { isJoining: literal(true) },
);

function checkMembers(value: unknown, place: string): ReturnType<typeof checkMember>[] {
  if (!Array.isArray(value) || value.length < 1 || value.length > CLUSTER_SIZE_MAX)
    throw new Error(`${place} must be an array of 1 to ${CLUSTER_SIZE_MAX} members`);
  const members = value.map((member, at) => checkMember(member, `${place}[${at}]`));
  if (new Set(members.map(({ id }) => id)).size < members.length) throw new Error('two members have the same id');
  return members;
}

export const checkCluster = object(
  {
    format: literal(1),
    clusterId: nonEmpty,
    createdAt: string('a time in UTC', /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d+)?)?Z$/),
    configFile: nullable(nonEmpty),
    members: checkMembers,
  },
  {
    folder: checkFolderIdentity,
    tls: object({ caFile: anyString, certFile: anyString, keyFile: anyString }, {}),
    policyFile: nonEmpty,
    zookeeper: literal(true),
    isResized: literal(true),
  },
);
