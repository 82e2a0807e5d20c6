import { document } from "../../support/chaos/estate.ts";
import type { Document, Operator, Reported } from "../../support/plane/operator.ts";

const APPS = 20;
/** Networks in the partners group. It is a sliding window, so every body is new but none grows. */
const NETWORKS = 8;
/** One change in this many updates the partners group. */
const PARTNERS_EVERY = 10;

/**
 * The soak test's fleet: 20 applications, all enforced. Each allows the next application, and
 * allows all agents on a monitoring port, so an address change affects every host. Changes never
 * restore an earlier policy, so retaining old policies shows up as growth.
 */
export class SoakEstate {
  readonly #agents: Reported[];
  #changes = 0;

  constructor(agents: number) {
    this.#agents = Array.from({ length: agents }, (_, index) => ({
      id: `soak-${index}`,
      labels: { fleet: "soak", app: appName(index) },
      addresses: [`10.100.${index >> 8}.${index & 255}`],
    }));
  }

  get ids(): readonly string[] {
    return this.#agents.map(({ id }) => id);
  }

  /** Number of changes made so far. */
  get changes(): number {
    return this.#changes;
  }

  /** Commits the initial tree and registers all workloads. */
  async begin(operator: Operator): Promise<void> {
    const apps = Array.from({ length: APPS }, (_, app) => appRules(app, 0));
    const inventory = { kind: "Inventory", selector: { fleet: ["soak"] }, mode: "enforced" };
    const all = [...apps, partners(0), everybody(), document("inventory", "soak", inventory)];
    await operator.commit(all, "the estate");
    await operator.reportAll(this.#agents);
  }

  /**
   * Makes one change, cycling through an address, a label and a rule, and sometimes the partners
   * group.
   */
  async change(operator: Operator): Promise<void> {
    this.#changes += 1;
    const change = this.#changes;
    if (change % PARTNERS_EVERY === 0) {
      await operator.commit([partners(change)], `partners ${change}`);
    } else if (change % 3 === 0) {
      await operator.commit([appRules(change % APPS, change)], `rules ${change}`);
    } else {
      await operator.report(this.#changeAgent(change));
    }
  }

  #changeAgent(change: number): Reported {
    const index = (change * 7) % this.#agents.length;
    const former = this.#agents[index];
    if (former === undefined) throw new RangeError(`there is no agent ${index}`);
    const changed =
      change % 3 === 1
        ? { ...former, addresses: [network(110, change)] }
        : { ...former, labels: { ...former.labels, app: appName(change) } };
    this.#agents[index] = changed;
    return changed;
  }
}

function appName(index: number): string {
  return `app-${index % APPS}`;
}

function appRules(app: number, change: number): Document {
  const peers = [
    { workloads: { app: [appName(app + 1)] } },
    { cidr: `${network(120, change)}/32` },
  ];
  const rules = [{ name: "in", peers, entries: [{ protocol: "tcp", ports: ["443"] }] }];
  return document("ruleset", appName(app), {
    kind: "Ruleset",
    scope: { app: [appName(app)] },
    rules,
  });
}

function everybody(): Document {
  const rules = [
    {
      name: "monitoring",
      peers: [{ workloads: { fleet: ["soak"] } }, { addressGroup: "partners" }],
      entries: [{ protocol: "tcp", ports: ["9100"] }],
    },
  ];
  return document("ruleset", "everybody", { kind: "Ruleset", scope: { fleet: ["soak"] }, rules });
}

function partners(change: number): Document {
  const cidrs = Array.from(
    { length: NETWORKS },
    (_, index) => `${network(130, change + index)}/32`,
  );
  return document("address-group", "partners", { kind: "AddressGroup", cidrs });
}

/** Returns an address that is unique for each of the first 65,536 changes. */
function network(second: number, change: number): string {
  return `10.${second}.${(change >> 8) & 255}.${change & 255}`;
}
