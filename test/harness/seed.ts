/**
 * Chance in tests: the same in every run, so that a failure is of the change at hand, and comes again. SEED=n draws
 * others.
 */
export const SEED = Number(process.env.SEED ?? 1);
