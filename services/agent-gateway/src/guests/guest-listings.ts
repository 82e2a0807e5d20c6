import { copyString } from "@ringwall/streams";
import {
  createGuestGap,
  type GuestGap,
  GuestGapKind,
  type InventoryReport,
  isAddressText,
  isWorkloadId,
} from "@ringwall/wire";
import type { OtherGateways } from "../gateways/other-gateways.ts";
import { FOREIGN_GUESTS_PER_HOST } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import type { Session } from "../session/session.ts";
import type { SessionTable } from "../session/session-table.ts";
import type { HostedGuests } from "./hosted-guests.ts";
import { ListingIndex } from "./listing-index.ts";

interface GuestListingsDeps {
  readonly logs: Logs;
  readonly table: SessionTable;
  readonly others: OtherGateways;
  /** Called when a host's listing of another host's guest, or that guest's record, has changed. */
  readonly changed: (host: Session, guest: string) => void;
}

/**
 * Finds guests that a host other than their own lists, as after a migration. Agents report every
 * entry of their guests file, and a host's row in STATUS passes the foreign ones to other gateways.
 * A listing only raises an alarm. It changes no record, policy or rollout.
 */
export class GuestListings {
  readonly #deps: GuestListingsDeps;
  /** Includes each host's own guests, because the registry may give them to another. */
  readonly #index = new ListingIndex();
  /** By their own host: the guests that `find` saw listed by another. */
  readonly #contested = new Map<string, Set<string>>();

  constructor(deps: GuestListingsDeps) {
    this.#deps = deps;
  }

  /** Takes a host's report about a guest, whether or not the guest is its own. */
  note({ link, members }: HostedGuests, guest: string, report: InventoryReport): void {
    const host = link.agent.workload;
    const { registry } = this.#deps.logs;
    if (report.instance !== "" || !isWorkloadId(guest) || !registry.has(host)) return;
    const addresses = report.addresses.filter(isAddressText);
    this.#index.delete(host, guest);
    const hasRoom = this.#index.ofHost(host).size < members.size + FOREIGN_GUESTS_PER_HOST;
    if (addresses.length > 0 && hasRoom) {
      const kind = GuestGapKind.LISTED_ELSEWHERE;
      this.#index.add(createGuestGap({ kind, workload: copyString(guest), host, addresses }));
    }
    this.#publish(host, guest);
  }

  /** Handles a change of a workload's record. */
  review(guest: string): void {
    for (const host of this.#index.ofGuest(guest).keys()) this.#publish(host, guest);
  }

  /** Drops the listings of a session that has left STATUS. The next session repeats them. */
  forget(host: string): void {
    for (const guest of this.#index.ofHost(host).keys()) this.#index.delete(host, guest);
    this.#contested.delete(host);
  }

  /**
   * Removes and returns a host's guests that another host lists. They need polling, because a listing
   * counts only while that other host is connected and has a key.
   */
  takeContested(host: string): Iterable<string> {
    const guests = this.#contested.get(host) ?? [];
    this.#contested.delete(host);
    return guests;
  }

  /** Returns the listing of a guest by another host, on any gateway. Of several, the first by host. */
  find(guest: string): GuestGap | undefined {
    const { logs, table, others } = this.#deps;
    const [local, remote] = [this.#index.ofGuest(guest), others.listings.ofGuest(guest)];
    const owner = logs.registry.guests.get(guest)?.host ?? "";
    if ([...local.keys(), ...remote.keys()].every((host) => host === owner)) return undefined;
    this.#contested.set(owner, (this.#contested.get(owner) ?? new Set<string>()).add(guest));
    const isHere = (host: string) =>
      (table.last(host)?.agent.session ?? 0) >= others.sessionOf(host);
    // After a failover, the failed host cannot withdraw its listing of a guest that runs elsewhere.
    const counts = (host: string) =>
      logs.registry.guests.get(guest)?.addresses === "" ||
      (isHere(host) ? table.get(host) !== undefined : others.isConnected(host));
    return [
      ...[...local.values()].filter(({ host }) => isHere(host)),
      ...[...remote.values()].filter(({ host }) => !isHere(host)),
    ]
      .filter(({ host }) => this.#isForeign(host, guest) && counts(host))
      .sort((a, b) => (a.host < b.host ? -1 : 1))[0];
  }

  /** A pod never moves, so a host that lists its id is merely wrong. */
  #isForeign(host: string, guest: string): boolean {
    const { registry } = this.#deps.logs;
    const record = registry.guests.get(guest);
    return record?.instance === "" && record.host !== host && registry.keysOf(host).length > 0;
  }

  #publish(host: string, guest: string): void {
    const { table, changed } = this.#deps;
    const listing = this.#isForeign(host, guest) ? this.#index.ofHost(host).get(guest) : undefined;
    const session = table.last(host);
    if (session === undefined) return;
    if (session.status.setForeignGuest(guest, listing) || listing) changed(session, guest);
  }
}
