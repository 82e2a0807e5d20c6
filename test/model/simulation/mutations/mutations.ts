import { DEADLINES } from "./deadline-mutations.ts";
import { DELIVERY } from "./delivery-mutations.ts";
import { GUEST } from "./guest-mutations.ts";
import type { Mutation } from "./mutation.ts";
import { ORDERED } from "./ordered-mutations.ts";
import { STORING } from "./storing-mutations.ts";

/** All mutations. The simulation must catch each one. */
export const MUTATIONS: readonly Mutation[] = [
  ...STORING,
  ...DELIVERY,
  ...ORDERED,
  ...GUEST,
  ...DEADLINES,
];
