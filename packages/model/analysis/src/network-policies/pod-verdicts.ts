import { packetCidr } from "@ringwall/addresses";
import { matches } from "@ringwall/labels";
import {
  append,
  containsCidr,
  NAMESPACE_LABEL,
  type PeerSpec,
  type RuleList,
  type RulesetSpec,
  type WorkloadSpec,
} from "@ringwall/policy";
import { memoize, type Protocol } from "@ringwall/wire";
import { explainConnection } from "../explain/explain-connection.ts";
import type { Labels } from "../flows/fleet-index.ts";

const VERDICTS_KEPT = 10_000;

/** One end of a connection. */
interface Party {
  readonly labels: Labels;
  readonly address: string;
}

/** The rulesets of one direction that select a pod. */
interface Side {
  readonly rulesets: readonly RulesetSpec[];
  readonly shape: number;
  readonly peers: readonly PeerSpec[];
}

/**
 * Judges connections between pods by a cluster's translated policies alone, as if they were enforced.
 * Pairs that meet rules of the same shape, and match the same peers in them, are evaluated once.
 */
export class PodVerdicts {
  /** By the namespaces that their scope lists. The empty name has those that list none. */
  readonly #rulesets = new Map<string, RulesetSpec[]>();
  readonly #verdicts = new Map<string, boolean>();
  readonly #shapes = new Map<string, number>();

  readonly #sidesOf = memoize((labels: Labels): Record<RuleList, Side> => {
    const selecting = ["", labels[NAMESPACE_LABEL] ?? ""]
      .flatMap((namespace) => this.#rulesets.get(namespace) ?? [])
      .filter(({ scope }) => matches(scope, labels));
    const sideOf = (list: RuleList): Side => {
      const rulesets = selecting.filter((each) => each[list] !== undefined);
      const peers = rulesets.flatMap((each) => each[list] ?? []).flatMap((rule) => rule.peers);
      return { rulesets, shape: this.#shapeOf(rulesets, list), peers };
    };
    return { rules: sideOf("rules"), outbound: sideOf("outbound") };
  });

  constructor(rulesets: readonly RulesetSpec[]) {
    for (const ruleset of rulesets) {
      for (const namespace of ruleset.scope[NAMESPACE_LABEL] ?? [""])
        append(this.#rulesets, namespace, ruleset);
    }
  }

  allows(from: Party, to: Party, protocol: Protocol, port: number): boolean {
    const sending = this.#sidesOf(from.labels).outbound;
    const receiving = this.#sidesOf(to.labels).rules;
    const key = `${sending.shape} ${matched(sending, to)} ${receiving.shape} ${matched(receiving, from)} ${protocol} ${port}`;
    let verdict = this.#verdicts.get(key);
    if (verdict === undefined) {
      verdict = this.deniedBy(from, to, protocol, port) === undefined;
      if (this.#verdicts.size >= VERDICTS_KEPT) this.#verdicts.clear();
      this.#verdicts.set(key, verdict);
    }
    return verdict;
  }

  /** Returns the description of a ruleset that denies a connection. Undefined if it is allowed. It is far slower than `allows`. */
  deniedBy(from: Party, to: Party, protocol: Protocol, port: number): string | undefined {
    const sides = [this.#sidesOf(from.labels).outbound, this.#sidesOf(to.labels).rules];
    const rulesets = [...new Set(sides.flatMap((side) => side.rulesets))];
    const configuration = { rulesets, services: [], addressGroups: [], routes: [], inventory: [] };
    const workloads = [workloadOf("from", from), workloadOf("to", to)];
    const { by, deniedBy } = explainConnection(
      configuration,
      workloads,
      "from",
      "to",
      port,
      protocol,
    );
    if (by === "rule") return undefined;
    const name = deniedBy?.rule?.ruleset ?? deniedBy?.closedBy?.[0];
    return rulesets.find((each) => each.name === name)?.description ?? "a policy";
  }

  /** Numbers all that a verdict depends on besides the peers. A name matters only for the order within a tier. */
  #shapeOf(rulesets: readonly RulesetSpec[], list: RuleList): number {
    const text = JSON.stringify(
      rulesets.map((each) => [
        each.tier && each.name,
        each[list]?.map((rule) => ({ ...rule, peers: rule.peers.length })),
      ]),
    );
    const shape = this.#shapes.get(text) ?? this.#shapes.size;
    this.#shapes.set(text, shape);
    return shape;
  }
}

/** Returns the positions of the peers that include a pod. */
function matched({ peers }: Side, { labels, address }: Party): string {
  const contains = (cidr: string) => containsCidr(cidr, packetCidr(address));
  let positions = "";
  for (const [at, { workloads, cidr, except = [] }] of peers.entries()) {
    const isIncluded =
      cidr === undefined ? matches(workloads, labels) : contains(cidr) && !except.some(contains);
    if (isIncluded) positions += `${at},`;
  }
  return positions;
}

function workloadOf(id: string, { labels, address }: Party): WorkloadSpec {
  return {
    id,
    labels,
    addresses: [address],
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: true,
  };
}
