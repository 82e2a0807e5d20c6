import type { Shown } from "../status/shown.ts";
import type { Presence } from "./presence.ts";
import type { Profile } from "./profile.ts";
import type { Sync } from "./sync.ts";

/** With whom a session is, by its Hello. */
interface Agent {
  /** Public key under which it speaks. */
  readonly key: string;
  readonly workload: string;
  readonly partition: number;
  readonly session: number;
  readonly nonce: bigint;
  readonly profile: Profile;
}

/**
 * One agent's session: who it is, which never changes, and three values that change by their own methods
 * alone. Ten thousand sessions are idle at a time: what equals is shared, and lists are shared while empty.
 */
export interface Session {
  readonly agent: Agent;
  /** What the agent has, and what is on its way. */
  readonly sync: Readonly<Sync>;
  /** When it was heard of. */
  readonly presence: Readonly<Presence>;
  /** What STATUS says of it. */
  readonly shown: Readonly<Shown>;
}
