import type { Result } from "@ringwall/basics";
import { changeFleetAddresses, type FleetAddresses } from "@ringwall/guest-tables";
import type { GuestDecoder, ReceivedGuest } from "@ringwall/rendered";
import { copyInputs } from "@ringwall/streams";
import { AckStatus, type BodyDigest, type GuestPush } from "@ringwall/wire";
import { describeFault, type HostFault } from "../host-fault.ts";
import type { StoredGuests } from "../store/guest-store.ts";
import { acceptPush, type DecodedPush, decodePush } from "./accept-push.ts";
import type {
  GuestInstallOutcome,
  InstallGuestsEffect,
  SaveGuestsEffect,
} from "./guest-effects.ts";
import {
  type Closings,
  type GuestRecord,
  type GuestState,
  hasStandIn,
  isEnforced,
  NO_GUESTS,
  withStandIn,
} from "./guest-record.ts";

/** A guest whose pushed policy was not applied. */
export interface GuestRejection {
  readonly head: ReceivedGuest;
  readonly status: AckStatus;
  readonly detail: string;
  readonly isFault?: boolean;
}

/** The next step of an update: an effect to perform, or the update's result. */
export type InstallerStep =
  | InstallGuestsEffect
  | SaveGuestsEffect
  | {
      readonly kind: "done";
      readonly rejections: readonly GuestRejection[];
      readonly fault: HostFault | undefined;
    };

/** The most recent body that the host refused for a guest, with the host's error output. */
export interface GuestRefusal {
  readonly digest: BodyDigest;
  readonly detail: string;
}

/** A read-only view of the guests that an agent holds. */
export interface GuestsView {
  /** The guests that the enforcer has accepted last. Empty until it has accepted any. */
  readonly inForce: GuestState;
  /** Guests that a gateway has withdrawn, and that are kept while they run. */
  readonly departed: readonly string[];
}

interface Update {
  readonly heads: readonly ReceivedGuest[];
  readonly rejected: Map<string, Omit<GuestRejection, "head">>;
  /** Set if the guests are to be stored, but not acknowledged. */
  fault?: HostFault | undefined;
}

/**
 * Takes a host's guests through one update at a time. It outlives sessions.
 *
 * `begin` validates the push and asks for an install. If the enforcer accepts the guests,
 * `onInstalled` asks for a save, and `onSaved` ends the update. If the host refuses some bodies,
 * their guests fall back and the install starts again. If the install or the save fails, the update
 * ends with a fault, and `isBehind` stays true until a later update succeeds.
 *
 * Three snapshots of the guests follow each other:
 * - `#latest` has the guests that passed validation. A refusal takes a body out of it again.
 * - `#installed` has the guests that the enforcer accepted last. Until `#hasInstalled` is true, it
 *   has what the previous process saved.
 * - `#settled` has the guests that this process has both installed and saved without a fault.
 *
 * Four more fields are passed to the enforcer with every install:
 * - `#isRestored` is true while all guests come from the store, which keeps no addresses. It ends
 *   when a gateway sends a valid head or withdraws a guest.
 * - `#isLost` is true if the store has lost its list of guests. It ends when a gateway sends a
 *   guest, and nothing is saved before that.
 * - `#closings` lists the enforced guests of other hosts that must be closed here.
 * - `#fleet` has the addresses of the other workloads, once a gateway has sent them.
 *
 * A head is acknowledged as applied only once it is installed and saved. One refused body does not
 * hold up the other guests. Its guest keeps its previous body, or is left out if it had none. If
 * the host refuses a stored body after a restart, the guest gets a stand-in that denies everything
 * in the same mode. A host that refuses only stand-ins, or bodies that are already in force, has a
 * fault of its own.
 */
export class GuestInstaller implements GuestsView {
  readonly refusals = new Map<string, GuestRefusal>();
  /** True from a failure until the latest guests are installed and stored. */
  isBehind = false;
  /** The error of the last update. Empty if it succeeded. */
  detail = "";
  /** The latest accepted guests, installed or not. Older heads are rejected. */
  #latest: GuestState;
  /** The guests that the host accepted last, in this process or the one before. */
  #installed: GuestState;
  #hasInstalled = false;
  /** The guests that were last both installed and stored by this process. */
  #settled = NO_GUESTS;
  #closings: Closings;
  #fleet: FleetAddresses | undefined;
  #isRestored = true;
  #isLost: boolean;
  #update: Update | undefined;

  constructor(stored: StoredGuests) {
    this.#latest = stored.latest;
    this.#installed = stored.saved;
    this.#isLost = stored.isLost;
    this.#closings = stored.latest.closings ?? new Map();
  }

  get latest(): GuestState {
    return this.#latest;
  }

  /** The fleet's addresses, if a gateway has sent them to this process. */
  get fleet(): FleetAddresses | undefined {
    return this.#fleet;
  }

  get closings(): Closings {
    return this.#closings;
  }

  get inForce(): GuestState {
    return this.#hasInstalled ? this.#installed : NO_GUESTS;
  }

  get departed(): readonly string[] {
    return [...this.#latest.guests.values()].flatMap((guest) =>
      guest.isDeparted ? guest.workload : [],
    );
  }

  /** True from `begin` until the step `done`. */
  get isBusy(): boolean {
    return this.#update !== undefined;
  }

  /** True if a gateway has sent guests, and `latest` is installed and stored. */
  get isAtRest(): boolean {
    return !this.#isRestored && !this.isBusy && !this.isBehind;
  }

  /** Returns the policy that may still be in force for a guest whose latest one is not. */
  previous(workload: string): GuestRecord | undefined {
    return this.#installed.guests.get(workload);
  }

  /** True if this policy is installed and stored. */
  isSettled(record: GuestRecord): boolean {
    const isSame = (other: GuestRecord | undefined) =>
      other?.body === record.body &&
      other.epoch === record.epoch &&
      other.version === record.version;
    return (
      !hasStandIn(record) &&
      isSame(this.#settled.guests.get(record.workload)) &&
      isSame(this.previous(record.workload))
    );
  }

  /** True if an enforced body may be in force for the guest's latest instance. */
  enforces(workload: string): boolean {
    const [record, previous] = [this.#latest.guests.get(workload), this.previous(workload)];
    return isEnforced(record) || (isEnforced(previous) && previous?.instance === record?.instance);
  }

  /** Decodes the next push of `decoder`, with the sets that the guests have. */
  decode(decoder: GuestDecoder, push: GuestPush): Result<DecodedPush> {
    return decodePush(decoder, push, [this.#installed, this.#latest]);
  }

  /** True if the push would take one of these guests out of enforcement. */
  wouldWeaken(push: DecodedPush, workloads: ReadonlySet<string>): boolean {
    const heads = push.guests.filter(
      ({ workload, instance }) =>
        workloads.has(workload) &&
        this.enforces(workload) &&
        this.#latest.guests.get(workload)?.instance === instance,
    );
    if (heads.length === 0) return false;
    const { state } = acceptPush(this.#latest, { ...push, guests: heads });
    return heads.some(({ workload }) => !isEnforced(state.guests.get(workload)));
  }

  /** Starts an update. Without a push, it installs and stores the latest guests again. */
  begin(push?: DecodedPush): InstallerStep {
    this.#update = { heads: push?.guests ?? [], rejected: new Map() };
    if (push !== undefined) {
      const { state, rejected } = acceptPush(this.#latest, push);
      for (const [workload, detail] of rejected) {
        this.#update.rejected.set(workload, { status: AckStatus.OUT_OF_STEP, detail });
      }
      for (const workload of push.gone) this.refusals.delete(workload);
      this.#latest = state;
      const added = push.closeForeign.map(
        (id, at) => [id, copyInputs(push.closingInputs[at])] as const,
      );
      const isOver = (id: string) =>
        push.openForeign.includes(id) || state.guests.get(id)?.isDeparted === false;
      this.#closings = new Map([...this.#closings, ...added].filter(([id]) => !isOver(id)));
      if (push.fleetAddresses) this.#fleet = changeFleetAddresses(this.#fleet, push.fleetAddresses);
      // A gateway that withholds every policy sends no addresses either.
      this.#isRestored &&= push.guests.length === rejected.size && push.gone.length === 0;
      this.#isLost &&= state.guests.size === 0;
    }
    return this.#install();
  }

  onInstalled(outcome: GuestInstallOutcome): InstallerStep {
    if (outcome.kind === "failed") return this.#finish({ part: "kernel", detail: outcome.detail });
    if (outcome.kind === "refused") return this.#onRefused(outcome.bodies);
    const { guests, networks } = outcome.state;
    this.#latest = { guests, networks };
    this.#installed = this.#latest;
    this.#hasInstalled = true;
    if (this.#update !== undefined) this.#update.fault = outcome.fault;
    for (const [workload, { digest }] of this.refusals) {
      if (guests.get(workload)?.body.digest === digest) this.refusals.delete(workload);
    }
    // Storing an empty list would hide the loss from the next process.
    if (this.#isLost) return this.#finish(undefined);
    const closings = this.#closings;
    const state = closings.size === 0 ? this.#latest : { ...this.#latest, closings };
    return { kind: "save-guests", state };
  }

  onSaved(error: string | undefined): InstallerStep {
    if (error !== undefined) return this.#finish({ part: "disk", detail: error });
    if (this.#update?.fault !== undefined) return this.#finish(this.#update.fault);
    this.#settled = this.#installed;
    return this.#finish(undefined);
  }

  #install(): InstallGuestsEffect {
    const [isRestored, isLost] = [this.#isRestored, this.#isLost];
    const lost = [...this.#latest.guests.values()]
      .filter(
        (guest) => hasStandIn(guest) && isEnforced(guest) && !this.refusals.has(guest.workload),
      )
      .map(({ workload }) => workload);
    return {
      kind: "install-guests",
      state: this.#latest,
      isRestored,
      isLost,
      lost,
      closedForeign: new Set(this.#closings.keys()),
      ...(this.#fleet && { fleet: this.#fleet }),
    };
  }

  #onRefused(bodies: ReadonlyMap<BodyDigest, string>): InstallerStep {
    const guests = new Map(this.#latest.guests);
    let isChanged = false;
    for (const record of this.#latest.guests.values()) {
      const { workload } = record;
      const { digest } = record.body;
      const detail = bodies.get(digest);
      if (detail === undefined || hasStandIn(record)) continue;
      const fallback = this.#fallbackFor(record);
      if (fallback === record) continue;
      if (fallback === undefined) guests.delete(workload);
      else guests.set(workload, fallback);
      isChanged = true;
      if (this.#update?.rejected.get(workload)?.status === AckStatus.REFUSED) continue;
      this.refusals.set(workload, { digest, detail });
      // A head with another digest is not at fault: it was rejected before it was installed.
      if (!this.#update?.rejected.has(workload)) {
        this.#update?.rejected.set(workload, { status: AckStatus.REFUSED, detail });
      }
    }
    // A host that refuses only what is already in force, or a stand-in, has a fault of its own.
    if (!isChanged) return this.#finish({ part: "kernel", detail: [...bodies.values()][0] ?? "" });
    this.#latest = { guests, networks: this.#latest.networks };
    return this.#install();
  }

  /** Returns what a guest keeps when its body is refused; the same record if that is in force. */
  #fallbackFor(record: GuestRecord): GuestRecord | undefined {
    const previous = this.previous(record.workload);
    if (previous === undefined) return undefined;
    if (previous.body.digest !== record.body.digest) {
      // The addresses of a new instance must not get the rules of the old one.
      const addresses = previous.instance === record.instance ? record.addresses : [];
      return { ...previous, addresses, isDeparted: record.isDeparted };
    }
    const { policy, digest } = record.body;
    return this.#hasInstalled ? record : withStandIn(record, policy.mode, digest);
  }

  #finish(fault: HostFault | undefined): InstallerStep {
    const update = this.#update;
    this.#update = undefined;
    // A host failure is not the body's fault, so the gateway is asked to resend it.
    const failure = fault && {
      status: AckStatus.OUT_OF_STEP,
      detail: describeFault(fault),
      isFault: true,
    };
    const rejections = (update?.heads ?? []).flatMap((head) => {
      const rejection = update?.rejected.get(head.workload) ?? failure;
      return rejection === undefined ? [] : { head, ...rejection };
    });
    this.isBehind = fault !== undefined;
    this.detail = (failure ?? rejections[0])?.detail ?? "";
    return { kind: "done", rejections, fault };
  }
}
