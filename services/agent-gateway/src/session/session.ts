import type { GuestPlacement } from "../guests/placement.ts";
import type { SessionStatus } from "../status/session-status.ts";
import type { Presence } from "./presence.ts";
import type { Profile } from "./profile.ts";
import type { SyncState } from "./sync-state.ts";

/** The agent's identity and the session's number, fixed when the Hello is accepted. */
interface Agent {
  /** The public key that the agent authenticated with. */
  readonly key: string;
  readonly workload: string;
  readonly session: number;
  readonly nonce: bigint;
  readonly profile: Profile;
}

/**
 * The state of one workload that a session serves: an immutable identity, and three objects that
 * change only through their own methods. A gateway holds ten thousand idle sessions, so equal
 * values and empty lists are shared to save memory.
 */
interface MemberState {
  readonly agent: Agent;
  /** The version that the agent has, and the pushes in flight. */
  readonly sync: Readonly<SyncState>;
  /** When the agent's last message arrived. */
  readonly presence: Readonly<Presence>;
  /** The workload's state as shown in STATUS. */
  readonly status: Readonly<SessionStatus>;
}

/** The link to one agent, which is also the member for the agent's own workload. */
export interface Session extends MemberState {
  readonly link?: undefined;
}

/**
 * A workload that another workload's agent enforces. It shares the link's `presence`. Its `agent`
 * has its own workload, and its session number only ranks its rows in STATUS.
 */
export interface Guest extends MemberState {
  /** The host's session, which carries all messages about the guest. */
  readonly link: Session;
  readonly placement: GuestPlacement;
}

/** A workload that a session serves: the agent's own, or one of its guests. */
export type Member = Session | Guest;
