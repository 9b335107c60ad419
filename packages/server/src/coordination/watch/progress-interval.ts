/** The interval between a watch's progress notifications: its default and its allowed range. */
export const PROGRESS_INTERVAL_MS = { default: 10_000, min: 100, max: 3_600_000 } as const;
