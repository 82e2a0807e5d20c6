import type { SessionStatus } from "../status/session-status.ts";
import type { Presence } from "./presence.ts";
import type { Profile } from "./profile.ts";
import type { SyncState } from "./sync-state.ts";

/** The agent's identity and the session's number, fixed when the Hello is accepted. */
interface Agent {
  /** The public key that the agent authenticated with. */
  readonly key: string;
  readonly workload: string;
  readonly partition: number;
  readonly session: number;
  readonly nonce: bigint;
  readonly profile: Profile;
}

/**
 * One agent's session: an immutable identity, and three objects that change only through their own
 * methods. A gateway holds ten thousand idle sessions, so equal values and empty lists are shared
 * to save memory.
 */
export interface Session {
  readonly agent: Agent;
  /** The version that the agent has, and the pushes in flight. */
  readonly sync: Readonly<SyncState>;
  /** When the agent's last message arrived. */
  readonly presence: Readonly<Presence>;
  /** The session's state as shown in STATUS. */
  readonly shown: Readonly<SessionStatus>;
}
