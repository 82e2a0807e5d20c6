import {
  attempt,
  EffectFailed,
  pause,
  readLast,
  type StoredRecord,
  type Task,
} from "@ringwall/actor";
import { copyString, HEADER, isRemoval, readWorkload } from "@ringwall/streams";
import {
  type FleetAddressChange,
  NODE_ATTRIBUTE,
  NodeRole,
  Presence,
  type WorkloadRecord,
} from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";

/** Changes within this time share one push to each host. */
const ROUND_MS = 1000;

/** The fleet's addresses and prefixes at one time. A change makes a new object. */
export interface AddressList {
  readonly all: ReadonlySet<string>;
  readonly nodes: ReadonlySet<string>;
}

type Entry = Readonly<Record<keyof AddressList, readonly string[]>>;

interface FleetAddressesDeps {
  readonly context: GatewayContext;
  /** True once the gateway has seen every key of REGISTRY. */
  readonly isComplete: () => boolean;
  readonly isRegistered: (workload: string) => boolean;
  readonly changed: () => void;
}

/**
 * The addresses from which no guest may send: those of all workloads but pods, and the nodes' pod CIDRs.
 * A new pod therefore changes nothing. The gateway follows only REGISTRY's headers, so this class reads
 * the records themselves, once a host wants the list.
 */
export class FleetAddresses {
  readonly #deps: FleetAddressesDeps;
  readonly #entries = new Map<string, Entry>();
  /** The subjects of the records that have changed since they were read, by workload. */
  readonly #unread = new Map<string, string>();
  #list: AddressList | undefined;
  #changes = new WeakMap<object, FleetAddressChange>();
  #isWanted = false;
  #isReading = false;
  #isOutdated = true;

  constructor(deps: FleetAddressesDeps) {
    this.#deps = deps;
  }

  /** Undefined until a host has wanted the list, and all records have been read. */
  get list(): AddressList | undefined {
    return this.#list;
  }

  /** Makes the gateway keep the list from now on. */
  want(): void {
    this.#isWanted = true;
    this.refresh();
  }

  /** Takes the headers of a workload's new record. */
  apply(id: string, record: StoredRecord): void {
    const { headers, subject } = record;
    const isPod = (headers[HEADER.guestInstance] ?? headers[HEADER.hostNetwork]) !== undefined;
    if ((isPod || isRemoval(record)) && !this.#entries.has(id)) this.#unread.delete(id);
    else this.#unread.set(copyString(id), copyString(subject));
    this.refresh();
  }

  /** Forgets everything, after REGISTRY was recreated or rolled back. */
  clear(): void {
    this.#entries.clear();
    this.#unread.clear();
    this.#list = undefined;
    this.#isOutdated = true;
  }

  /** Starts reading, if the list is wanted and out of date. */
  refresh(): void {
    if (this.#isReading || !this.#hasWork) return;
    this.#isReading = true;
    this.#deps.context.tasks.start(this.#keepReading());
  }

  /** Returns what a host that has `known` must be told. Undefined if there is nothing. */
  changeSince(known: AddressList | undefined): FleetAddressChange | undefined {
    const list = this.#list;
    if (list === undefined || list === known) return undefined;
    const change = this.#changes.get(known ?? list) ?? changeBetween(known, list);
    this.#changes.set(known ?? list, change);
    return change;
  }

  get #hasWork(): boolean {
    return this.#isWanted && (this.#unread.size > 0 || this.#isOutdated) && this.#deps.isComplete();
  }

  *#keepReading(): Task<void> {
    while (this.#hasWork) {
      if ((yield* this.#readChanged()) && this.#deps.isComplete()) this.#publish();
      yield* pause(ROUND_MS);
    }
    this.#isReading = false;
  }

  /** Returns false if a read has failed. */
  *#readChanged(): Task<boolean> {
    for (const [id, subject] of [...this.#unread]) {
      if (!this.#unread.delete(id)) continue;
      const stored = yield* attempt(readLast("REGISTRY", subject));
      if (stored instanceof EffectFailed) {
        this.#unread.set(id, subject);
        return false;
      }
      const record = stored === undefined ? "removed" : readWorkload(id, stored);
      if (record === "unreadable") continue;
      const entry = record === "removed" ? undefined : entryOf(record);
      this.#isOutdated ||= JSON.stringify(entry) !== JSON.stringify(this.#entries.get(id));
      if (entry === undefined) this.#entries.delete(id);
      else this.#entries.set(id, entry);
      // A removal during the read found no entry to remove.
      if (entry !== undefined && !this.#deps.isRegistered(id)) this.#unread.set(id, subject);
    }
    return true;
  }

  #publish(): void {
    if (!this.#isOutdated) return;
    const entries = [...this.#entries.values()];
    const list = {
      all: new Set(entries.flatMap(({ all }) => all)),
      nodes: new Set(entries.flatMap(({ nodes }) => nodes)),
    };
    this.#isOutdated = false;
    if (isSame(list.all, this.#list?.all) && isSame(list.nodes, this.#list?.nodes)) return;
    this.#list = list;
    this.#changes = new WeakMap();
    this.#deps.changed();
  }
}

/** The addresses of an expired workload may have gone to another machine. */
function entryOf(record: WorkloadRecord): Entry | undefined {
  const { instance, hostNetwork, presence, addresses, guestNetworks, nodeRole } = record;
  if (instance !== "" || hostNetwork) return undefined;
  // Any host may use another one's local addresses. A guest's own host binds them to that guest.
  const unique = addresses.filter((address) => !record.localAddresses.includes(address));
  const own = presence === Presence.EXPIRED ? [] : unique;
  const isNode = nodeRole === NodeRole.NODE || NODE_ATTRIBUTE.pods in record.attributes;
  return { all: [...own, ...guestNetworks], nodes: isNode ? own : [] };
}

function isSame(these: ReadonlySet<string>, those: ReadonlySet<string> | undefined): boolean {
  return these.size === those?.size && [...these].every((each) => those.has(each));
}

function changeBetween(from: AddressList | undefined, to: AddressList): FleetAddressChange {
  const only = (these: Iterable<string> = [], without?: ReadonlySet<string>) =>
    [...these].filter((cidr) => !without?.has(cidr));
  return {
    $typeName: "ringwall.v1.FleetAddressChange",
    isWhole: from === undefined,
    added: only(to.all, from?.all),
    removed: only(from?.all, to.all),
    addedNodes: only(to.nodes, from?.nodes),
    removedNodes: only(from?.nodes, to.nodes),
  };
}
