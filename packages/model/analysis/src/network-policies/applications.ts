import { hash } from "node:crypto";
import { compareBytes } from "@ringwall/byte-order";
import type { Labels } from "../flows/fleet-index.ts";
import { isRevisionLabel } from "../flows/replicas.ts";

/** Keys that name one release or one replica, besides those that `isRevisionLabel` knows. */
const UNSTABLE_KEY =
  /(?:^|[-_./])(?:version|revision|chart|commit|sha|hash|checksum|uid|pod-name|pod-index)$/i;

/** The keys that usually name an application, best first. */
const NAME_KEYS = ["app.kubernetes.io/name", "app", "k8s-app", "name"];
const ROLE_KEYS = ["app.kubernetes.io/component", "component", "role", "tier"];
const NAME_CHARACTERS = 48;

/** A pod's namespace and labels as Kubernetes has them. */
export interface PodIdentity {
  readonly namespace: string;
  readonly labels: Labels;
}

/** The pods of one namespace that have the same stable labels. Equal ones are the same object. */
export interface Application extends PodIdentity {
  /** Unique in the cluster, and sorts by namespace. */
  readonly key: string;
}

/** A Kubernetes label selector. */
export interface LabelSelector {
  readonly matchLabels?: Labels;
  readonly matchExpressions?: readonly {
    readonly key: string;
    readonly operator: "In" | "NotIn" | "Exists" | "DoesNotExist";
    readonly values?: readonly string[];
  }[];
}

/** One set of stable labels. With `groupBy`, an application can have several. */
interface Variant {
  readonly labels: Labels;
  readonly application: Application;
}

/** Groups pods into applications. Add all pods before asking for a selector or a name. */
export class Applications {
  readonly #groupBy: readonly string[] | undefined;
  readonly #byKey = new Map<string, Application>();
  readonly #byNamespace = new Map<string, Map<string, Variant>>();

  /** A pod that has all keys of `groupBy` is identified by those alone. */
  constructor(groupBy: readonly string[] | undefined) {
    this.#groupBy = groupBy;
  }

  /** Returns the pod's application, or undefined if it has no stable label. */
  add({ namespace, labels }: PodIdentity): Application | undefined {
    const groupBy = this.#groupBy ?? [];
    const stable = Object.entries(labels)
      .filter(([key]) => groupBy.includes(key) || !(isRevisionLabel(key) || UNSTABLE_KEY.test(key)))
      .sort(([a], [b]) => compareBytes(a, b));
    if (stable.length === 0) return undefined;
    const isGrouped = groupBy.length > 0 && groupBy.every((key) => Object.hasOwn(labels, key));
    const picked = stable.filter(([key]) => !isGrouped || groupBy.includes(key));
    const key = `${namespace} ${picked.join(" ")}`;
    const application = this.#byKey.get(key) ?? {
      key,
      namespace,
      labels: Object.fromEntries(picked),
    };
    this.#byKey.set(key, application);
    const variants = this.#byNamespace.get(namespace) ?? new Map<string, Variant>();
    variants.set(stable.join(" "), { labels: Object.fromEntries(stable), application });
    this.#byNamespace.set(namespace, variants);
    return application;
  }

  /** Selects an application's pods, and excludes other pods that have the same labels and more. */
  selectorOf(application: Application): LabelSelector {
    const { labels: matchLabels } = application;
    const own = Object.entries(matchLabels);
    const excluded = this.#others(application)
      .filter(({ labels }) => own.every(([key, value]) => labels[key] === value))
      .flatMap(
        ({ labels }) => Object.keys(labels).find((key) => !Object.hasOwn(matchLabels, key)) ?? [],
      );
    if (excluded.length === 0) return { matchLabels };
    const keys = [...new Set(excluded)].sort(compareBytes);
    return {
      matchLabels,
      matchExpressions: keys.map((key) => ({ key, operator: "DoesNotExist" })),
    };
  }

  /** Returns the shortest name that no other application of the namespace can have. */
  nameOf(application: Application): string {
    const names = namesOf(application);
    const others = this.#others(application).map((other) => namesOf(other.application));
    // An application that has no longer name keeps the short one, if the others do have one.
    const isFree = (name: string): boolean =>
      others.every((theirs) =>
        name === names.at(-1) ? theirs.at(-1) !== name : !theirs.includes(name),
      );
    return (
      names.find(isFree) ?? `${names[0]}-${hash("sha256", application.key, "hex").slice(0, 8)}`
    );
  }

  #others(application: Application): Variant[] {
    const variants = this.#byNamespace.get(application.namespace)?.values() ?? [];
    return [...variants].filter((each) => each.application !== application);
  }
}

/** Returns an application's possible names, from its name label alone to all of its labels. */
function namesOf({ labels }: Application): string[] {
  const firstOf = (keys: readonly string[]): string[] =>
    keys.flatMap((key) => labels[key] || []).slice(0, 1);
  const name = firstOf(NAME_KEYS);
  const withRole = [...name, ...firstOf(ROLE_KEYS)];
  const all = Object.entries(labels).map(([key, value]) =>
    value === "" || value === "true" ? key : value,
  );
  return [name, withRole, [...withRole, ...all]].filter(({ length }) => length > 0).map(dnsLabelOf);
}

function dnsLabelOf(words: readonly string[]): string {
  const text = [...new Set(words)]
    .join("-")
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, "-");
  return text.slice(0, NAME_CHARACTERS).replace(/^-|-$/g, "");
}
