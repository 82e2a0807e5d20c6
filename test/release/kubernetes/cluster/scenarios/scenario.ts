import type { V1LabelSelector } from "@kubernetes/client-node";
import type { PolicySpec } from "../harness/kubectl.ts";

/**
 * The pods of a scenario, as `NAMESPACE/NAME`. Each has the label `app=NAME`. The namespace x has the
 * label `team=red`, and y has `team=blue`. `http` is the TCP port with that name.
 */
export const PODS = {
  "x/web": { node: 0, http: 8080, labels: { tier: "front" } },
  "x/api": { node: 1, http: 8081, labels: { tier: "back", canary: "" } },
  "x/db": { node: 0, http: 8080, labels: { tier: "back" } },
  "y/web": { node: 1, http: 8080, labels: { tier: "front" } },
  "y/db": { node: 0, http: 8081, labels: {} },
} as const;

/** The pod ports that are probed. `8080/udp` has the name `stats` in every pod. */
export const PORTS = ["8080/tcp", "8081/tcp", "8080/udp"] as const;

export type PodName = keyof typeof PODS;

/** A connection between two different pods. */
export interface Connection {
  readonly from: PodName;
  readonly to: PodName;
  readonly port: (typeof PORTS)[number];
  readonly family: 4 | 6;
}

/** What differs between the copies of the pods on which scenarios run at the same time. */
export interface Names {
  /** The real name of the namespace y. */
  readonly y: string;
  /** The pod's addresses as /32 and /128 prefixes. */
  cidrs(pod: PodName): string[];
}

/** Policies, and their meaning according to the documentation of the NetworkPolicy API. */
export interface Scenario {
  readonly title: string;
  /** The policies of each namespace. */
  policies(names: Names): { readonly x?: PolicySpec[]; readonly y?: PolicySpec[] };
  allows(connection: Connection): boolean;
}

/** Selects by the label `app`. */
export function app(name: string): V1LabelSelector {
  return { matchLabels: { app: name } };
}

/** Selects namespaces by the label `team`. */
export function team(name: string): V1LabelSelector {
  return { matchLabels: { team: name } };
}

/** Selects by one expression. */
export function where(key: string, operator: string, ...values: string[]): V1LabelSelector {
  return { matchExpressions: [{ key, operator, values }] };
}

/** An `ipBlock` peer for each prefix. */
export function blocks(...cidrs: readonly string[]): { ipBlock: { cidr: string } }[] {
  return cidrs.map((cidr) => ({ ipBlock: { cidr } }));
}

/** `ipBlock` peers for all addresses but these. */
export function allExcept(
  cidrs: readonly string[],
): { ipBlock: { cidr: string; except: string[] } }[] {
  return [
    { ipBlock: { cidr: "0.0.0.0/0", except: cidrs.filter((cidr) => !cidr.includes(":")) } },
    { ipBlock: { cidr: "::/0", except: cidrs.filter((cidr) => cidr.includes(":")) } },
  ];
}

export function inX(pod: PodName): boolean {
  return pod.startsWith("x/");
}

export function inY(pod: PodName): boolean {
  return pod.startsWith("y/");
}
