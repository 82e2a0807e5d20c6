import { NAMESPACE_LABEL } from "@ringwall/policy";
import { document } from "../chaos/estate.ts";
import type { Reported } from "../plane/operator.ts";
import { rule, ruleset } from "../ring.ts";
import type { CountedChange, CountedEstate } from "./counted-estate.ts";

const HOST = "host-0";
const NAMESPACE = "shop";
const PODS = { [NAMESPACE_LABEL]: [NAMESPACE] };

/** How the rules of an estate are written. */
export type RuleSource = "rulesets" | "NetworkPolicies";

/** An application of two pods, and the application that it admits. */
interface Application {
  readonly name: string;
  readonly client: string;
}

/**
 * One host whose guests form a ring of applications. Each admits the next one and the monitors. Under
 * NetworkPolicies it may also call them, and nothing else. In the change `two`, a pod on another host
 * becomes a peer of one application; in `all`, it becomes a monitor.
 */
export function hostEstate(size: number, source: RuleSource): CountedEstate {
  const apps = Array.from({ length: size / 2 }, (_, index) => ({
    name: `app-${index}`,
    client: `app-${(index + 1) % (size / 2)}`,
  }));
  const guests = Array.from({ length: size }, (_, index) => ({
    ...pod(index, { app: `app-${index >> 1}`, ...(index < 3 && { role: "monitor" }) }),
    host: HOST,
  }));
  const addPeer = (affected: number, peer: Reported): CountedChange => ({
    affected,
    make: (operator) => operator.report(peer),
  });
  const changes = new Map([
    ["two", addPeer(2, pod(size, { app: "app-5" }))],
    ["all", addPeer(size, pod(size + 1, { role: "monitor" }))],
  ]);
  const { tree, ...others } = source === "rulesets" ? asRulesets(apps) : asNetworkPolicies(apps);
  const enforced = document("inventory", "enforced", {
    kind: "Inventory",
    selector: PODS,
    mode: "enforced",
  });
  const hosts = [{ id: HOST, labels: {}, addresses: [] }];
  return { ...others, tree: [...tree, enforced], hosts, guests, changes };
}

function pod(index: number, labels: Reported["labels"]): Reported {
  return {
    id: `${NAMESPACE}_app-5d8f7c9b6-${index}`,
    labels: { ...labels, [NAMESPACE_LABEL]: NAMESPACE },
    addresses: [`10.244.${index >> 8}.${index & 255}`],
  };
}

function asRulesets(apps: readonly Application[]): Pick<CountedEstate, "tree"> {
  const allow = (name: string, scope: object, workloads: object, port: number) =>
    ruleset(name, scope, [rule("in", [{ workloads }], port)]);
  const tree = apps.map(({ name, client }) => allow(name, { app: [name] }, { app: [client] }, 443));
  return { tree: [...tree, allow("monitors", PODS, { role: ["monitor"] }, 9100)] };
}

function asNetworkPolicies(apps: readonly Application[]): Pick<CountedEstate, "tree" | "cluster"> {
  const allow = (name: string, matchLabels: object, peerLabels: object, port: number) => {
    const [peers, ports] = [[{ podSelector: { matchLabels: peerLabels } }], [{ port }]];
    return {
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata: { namespace: NAMESPACE, name },
      spec: {
        podSelector: { matchLabels },
        policyTypes: ["Ingress", "Egress"],
        ingress: [{ from: peers, ports }],
        egress: [{ to: peers, ports }],
      },
    };
  };
  return {
    tree: [document("kubernetes-policies", "cluster", { kind: "KubernetesPolicies", scope: PODS })],
    cluster: [
      { kind: "Namespace", metadata: { name: NAMESPACE } },
      ...apps.map(({ name, client }) => allow(name, { app: name }, { app: client }, 443)),
      allow("monitors", {}, { role: "monitor" }, 9100),
    ],
  };
}
