import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/** The young generation stops doubling once it has reached this size. */
const YOUNG_BYTES = 24 * 1024 * 1024;
const CHECK_INTERVAL_MS = 10;
/** The version of V8 in Node.js 26. Others might print an error for an unknown flag. */
const KNOWN_V8 = /^14\./;

/**
 * Keeps V8 from growing its heap to many times what a long command retains, until the result is
 * disposed of. The flags affect the whole process, so only a command may call this.
 *
 * V8 reads the maximum of the young generation only at startup, so its growth is stopped instead.
 *
 * @param oldGrowthPercent - How much the old generation may grow between full collections. V8
 *   allows up to 300.
 */
export function limitHeapGrowth(oldGrowthPercent = 40): Disposable | undefined {
  if (!KNOWN_V8.test(process.versions.v8)) return undefined;
  let isLimited = false;
  const setLimited = (isWanted: boolean): void => {
    if (isWanted === isLimited) return;
    isLimited = isWanted;
    setFlagsFromString(`--semi-space-growth-factor=${isLimited ? 1 : 2}`);
    setFlagsFromString(`--heap-growing-percent=${isLimited ? oldGrowthPercent : 0}`);
  };
  const timer = setInterval(() => setLimited(isLimited || youngBytes() >= YOUNG_BYTES), CHECK_INTERVAL_MS).unref();
  return {
    [Symbol.dispose]: () => {
      clearInterval(timer);
      setLimited(false);
    },
  };
}

function youngBytes(): number {
  return getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')?.space_size ?? 0;
}
