import type { InventoryReport } from "@ringwall/wire";
import { canonicalAddress } from "../guests/bindings.ts";
import type { Guest } from "../guests/guest.ts";
import { GUEST_TIMERS } from "./contract.ts";
import { encodeUp } from "./encode-up.ts";
import type { Link } from "./link.ts";

/** Reports are paced, because a gateway drops all messages of a host that exceeds 200 a second. */
const BATCH_SIZE = 15;
const BATCH_INTERVAL_MS = 250;

/** Time after the last report at which those that the registry still lacks are sent again. */
const CHECK_MS = 30_000;

/**
 * Sends the inventory of each guest when it changes, again in every new session, and while the
 * registry has other addresses for the guest. The registry usually has a pod's addresses from its
 * cluster, so a new session repeats a pod's report only if they differ.
 */
export class GuestReports {
  readonly #link: Link;
  readonly #reports = new Map<string, InventoryReport>();
  readonly #unsent = new Set<string>();
  #unregistered = new Set<string>();
  /** Reports sent since the timer was set. */
  #sent = 0;

  constructor(link: Link) {
    this.#link = link;
  }

  set(guest: string, report: InventoryReport): void {
    const last = this.#reports.get(guest);
    // A stopped pod is reported a second time, without its instance, once it counts as unbound.
    if (last?.instance && last.addresses.length + report.addresses.length === 0) return;
    this.#reports.set(guest, report);
    if (report.instance === "" || this.#link.session !== undefined) this.#send([guest]);
  }

  /** Sends the reports of these guests again, except those of pods. Default: all. */
  resend(guests: Iterable<string> = this.#reports.keys()): void {
    this.#send([...guests].filter((guest) => this.#reports.get(guest)?.instance === ""));
  }

  /**
   * Sends the reports that differ from the registered addresses of these guests. A report can be
   * lost on its way, and a guest that is deregistered and admitted again has no addresses.
   */
  resendIfDifferent(guests: Iterable<Omit<Guest, "body">>): void {
    const different = [...guests].filter(({ workload, instance, addresses }) => {
      const report = this.#reports.get(workload);
      const applies = report && (report.instance === instance || report.addresses.length === 0);
      return applies && keyOf(report.addresses) !== keyOf(addresses);
    });
    this.#send(different.map(({ workload }) => workload));
  }

  /** Sends the reports that should have registered their guests again, because they may have been lost. */
  resendContainers(registered: ReadonlySet<string>): void {
    const missing = [...this.#reports].filter(
      ([guest, { container, addresses }]) =>
        container !== undefined && addresses.length > 0 && !registered.has(guest),
    );
    this.#send(missing.map(([guest]) => guest));
  }

  /** Handles a guest that the registry no longer assigns to this host. */
  onGone(guest: string): void {
    this.#forgetIfEmpty(guest);
    if (this.#reports.get(guest)?.instance === "")
      this.#link.setTimer(GUEST_TIMERS.reportCheck, CHECK_MS);
  }

  /** Logs each guest, once, that is listed with an address but is not among `registered`. */
  warnOfUnregistered(registered: ReadonlySet<string>): void {
    const before = this.#unregistered;
    this.#unregistered = new Set();
    for (const [guest, { instance, addresses, container }] of this.#reports) {
      if (container || instance !== "" || addresses.length === 0 || registered.has(guest)) continue;
      this.#unregistered.add(guest);
      if (before.has(guest)) continue;
      const fix = `if it runs here, run \`ringwall workload admit ${guest} --host HOST\` with this host`;
      this.#link.log("warn", "this host gets no policy for a guest that it lists", { guest, fix });
    }
  }

  /** Forgets the report of a guest that has left both the host and the registry. */
  #forgetIfEmpty(guest: string): void {
    // The gateway counts the guest as listed here until it has this report.
    if (this.#unsent.has(guest) && this.#reports.get(guest)?.instance === "") return;
    if (this.#reports.get(guest)?.addresses.length === 0) this.#reports.delete(guest);
  }

  /** Forgets the pods that have stopped after they left the registry, or without ever being in it. */
  forgetStoppedPods(registered: ReadonlySet<string>): void {
    for (const [guest, { instance }] of this.#reports) {
      if (instance !== "" && !registered.has(guest)) this.#forgetIfEmpty(guest);
    }
  }

  onTimer(): void {
    this.#sent = 0;
    this.#flush();
  }

  #send(guests: readonly string[]): void {
    for (const guest of guests) this.#unsent.add(guest);
    this.#flush();
  }

  #flush(): void {
    if (this.#link.session === undefined) return;
    for (const guest of this.#unsent) {
      if (this.#sent >= BATCH_SIZE) return;
      this.#unsent.delete(guest);
      const value = this.#reports.get(guest);
      if (value === undefined) continue;
      if (this.#sent++ === 0) {
        this.#link.setTimer(GUEST_TIMERS.reports, BATCH_INTERVAL_MS);
        this.#link.setTimer(GUEST_TIMERS.reportCheck, CHECK_MS);
      }
      this.#link.send((session) => encodeUp(session, guest, { case: "inventory", value }));
    }
  }
}

function keyOf(addresses: readonly string[]): string {
  return [...new Set(addresses.map(canonicalAddress))].sort().join();
}
