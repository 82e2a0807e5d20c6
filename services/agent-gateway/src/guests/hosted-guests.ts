import { fleetAddressesDigest, GuestEncoder } from "@ringwall/rendered";
import type { RecordPosition } from "@ringwall/streams";
import { type GuestClaims, type GuestGap, memoize, type SourceDrops } from "@ringwall/wire";
import type { BodyCache } from "../content/body-cache.ts";
import type { BodyObjects } from "../content/body-objects.ts";
import type { NamedSets } from "../content/wide-list.ts";
import type { AddressList } from "../logs/fleet-addresses.ts";
import type { GuestRecord } from "../logs/guest-index.ts";
import type { Guest, Session } from "../session/session.ts";
import type { PendingPush, PolicyVersion } from "../session/sync-state.ts";
import type { GuestPushSpan } from "../session/trace-state.ts";
import type { Cut } from "./wide-delivery.ts";

/** A guest's head that may be pushed, and waits for the host's next push. */
export interface ReadyHead extends Cut {
  readonly head: PolicyVersion;
  readonly record: GuestRecord;
  readonly body: BodyObjects;
  readonly enforces: boolean;
  /** True if the push must not rely on the policy that the host has for the guest. */
  readonly isWhole: boolean;
}

type DeliveredHead = Pick<ReadyHead, "body" | "record" | "wideSets">;

/** A guest's head in a push that was sent. */
export interface SentHead extends DeliveredHead {
  readonly guest: Guest;
  readonly push: PendingPush;
}

/** The GuestPush that waits for its acknowledgement. */
export interface PushInFlight {
  /** Sequence number of the push's last message; Infinity while chunks remain to be sent. */
  seq: number;
  /** Monotonic time at which that message was sent. */
  sentMs: number;
  readonly heads: readonly SentHead[];
  readonly gone: readonly Guest[];
  /** The last record of VERSIONS that was read when the push was built. `heads` were the heads there. */
  readonly builtAt: RecordPosition;
  /** Undefined if the push is not traced. */
  readonly span: GuestPushSpan | undefined;
}

const digestOf = memoize((list: AddressList) => fleetAddressesDigest(list));

/** The guests of one session, and the state of their delivery. */
export class HostedGuests {
  readonly link: Session;
  /** False if the agent's Hello does not say that it enforces policies for guests. */
  readonly takesGuests: boolean;
  /** Knows the objects that the agent has. It is replaced when the agent may lack one. */
  encoder: GuestEncoder = new GuestEncoder();
  /**
   * Guests that the agent may hold but the registry does not assign to it, by id. They get nothing
   * but `gone`. Their state is kept, because a registry that lost data may assign them again.
   */
  readonly unassigned = new Map<string, Guest>();
  /** Guests whose state must be evaluated again. */
  readonly dirty = new Set<Guest>();
  /** Members whose new head is evaluated only once the whole change has arrived. */
  readonly advanced = new Set<Guest>();
  /** Members whose heads will be ready once a body has been read from CONTENT. */
  readonly loading = new Set<Guest>();
  /** Unassigned guests that the next push lists as `gone`. */
  readonly departed = new Set<Guest>();
  /** Number of claims that the agent has announced but not sent yet. */
  claimsDue = 0;
  /** Monotonic time at which the last claims arrived. */
  claimedMs = 0;
  /**
   * Whether what the agent has claimed to be in force counts. It does once the agent has reported its guests'
   * gaps in this session, which also shows that it has not taken another gateway's. Undefined until then.
   */
  trustsClaims: boolean | undefined;
  /** Members that have claimed their heads, and wait for `trustsClaims`. */
  readonly unconfirmed = new Set<Guest>();
  inFlight: PushInFlight | undefined;
  /** The networks that the agent has claimed or was sent last; undefined if it may lack them. */
  networks: string | undefined;
  /** True once the agent has asked for the fleet's addresses. */
  wantsAddresses = false;
  /** The fleet's addresses that the agent was sent last; undefined if it may lack them. */
  addresses: AddressList | undefined;
  /** The digest of the fleet's addresses that the agent had when the session began, until it is compared. */
  claimedAddresses = "";
  /** Whether the agent was told to close each foreign guest that it lists. */
  closesForeign: ReadonlyMap<string, boolean> = new Map();
  /** From the last GuestAck: guests without an address, and why no guest's packets are filtered. */
  unbound: ReadonlySet<string> = new Set();
  problem = "";
  /** From the last GuestAck, by guest. */
  gaps: ReadonlyMap<string, readonly GuestGap[]> = new Map();
  drops: ReadonlyMap<string, readonly SourceDrops[]> = new Map();
  readonly #bodies: BodyCache;
  readonly #ready = new Map<Guest, ReadyHead>();
  readonly #members = new Map<string, Guest>();

  /** `claims` are those of the agent's Hello. */
  constructor(link: Session, claims: GuestClaims | undefined, bodies: BodyCache) {
    this.link = link;
    this.#bodies = bodies;
    this.takesGuests = claims !== undefined;
    this.networks = claims?.networks?.cidrs.join();
  }

  /** The guests that the registry assigns to this host, by id. Each has a row in STATUS. */
  get members(): ReadonlyMap<string, Guest> {
    return this.#members;
  }

  /** The members and the unassigned guests. */
  get all(): readonly Guest[] {
    return [...this.members.values(), ...this.unassigned.values()];
  }

  /** The heads for the next push. */
  get ready(): ReadonlyMap<Guest, ReadyHead> {
    return this.#ready;
  }

  /** Adds a guest that is not a member yet. */
  addMember(guest: Guest): void {
    this.#members.set(guest.agent.workload, guest);
  }

  removeMember(guest: Guest): void {
    this.#members.delete(guest.agent.workload);
    this.#ready.delete(guest);
    this.advanced.delete(guest);
    this.loading.delete(guest);
  }

  /** Settles `trustsClaims`. Only the first call counts. */
  decideOnClaims(isTrusted: boolean): void {
    if (this.trustsClaims !== undefined) return;
    this.trustsClaims = isTrusted;
    if (!isTrusted) this.networks = undefined;
    for (const guest of this.unconfirmed) this.dirty.add(guest);
    this.unconfirmed.clear();
  }

  /** Counts the gateway's first list of addresses as sent, if the agent has claimed it. */
  compareAddresses(list: AddressList | undefined): void {
    if (list === undefined || this.claimedAddresses === "") return;
    if (this.claimedAddresses === digestOf(list)) this.addresses = list;
    this.claimedAddresses = "";
  }

  /** Sets a guest's head for the next push, or withdraws it. */
  setReady(guest: Guest, head: ReadyHead | undefined): void {
    if (head === undefined) this.#ready.delete(guest);
    else this.#ready.set(guest, head);
  }

  /** Records that the host has a head. */
  setDelivered(guest: Guest, { body, record, wideSets }: DeliveredHead): void {
    this.setOnHost(guest, body, wideSets);
    guest.placement.delivered = record;
    guest.placement.instance = record.instance;
  }

  /** Records which objects the host holds for a guest, and withdraws the guest's ready head. */
  setOnHost(guest: Guest, body: BodyObjects | undefined, wideSets?: NamedSets): void {
    const { placement } = guest;
    this.setReady(guest, undefined);
    if (body !== undefined) this.#bodies.pin(body.digest);
    if (placement.onHost !== undefined) this.#bodies.unpin(placement.onHost.digest);
    placement.onHost = body;
    placement.setsOnHost = wideSets;
    placement.claimed = "";
  }
}
