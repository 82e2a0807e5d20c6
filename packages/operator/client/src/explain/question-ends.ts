/** Parses the source and the destination that `explain` is asked about. */
import { expandPrefixes, packetCidr } from "@ringwall/addresses";
import { hasRuleForName, hostRoute } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { DOMAIN_PREFIX, isCidr, parseNamedDestination } from "@ringwall/policy";
import { WorkloadSource } from "@ringwall/wire";
import { type FleetSnapshot, findWorkload } from "../fleet/fleet.ts";
import { readPrefixes } from "../text/read-prefixes.ts";

/** One end of a question. `text` is how answers name it. */
export type QuestionEnd = { readonly text: string } & (
  | {
      /** A workload's id, an address or a domain name. */
      readonly kind: "one";
      /** Set for a pod whose `namespace/name` is a service's key too. */
      readonly hiddenService?: string;
    }
  | { readonly kind: "prefixes"; readonly prefixes: readonly string[] }
  | { readonly kind: "selector" }
  | { readonly kind: "service" }
);

/** Marks a service's key where a pod has the same `namespace/name`. */
export const SERVICE_PREFIX = "service:";

const GROUP_PREFIX = "group:";
/** A bare word is an id or its first part, so that a typo does not select other workloads. */
const SELECTOR = /[=|!,\s]/;
/** A namespace has no dots or colons, so no address prefix has this form. */
const NAMESPACED = /^([a-z0-9-]+)\/([a-z0-9._-]+)$/;
const FORMS = "write a workload, an address, a prefix or a selector such as role=web";

/** Parses a source. Throws OperatorError. */
export function parseSource(fleet: FleetSnapshot, given: string): QuestionEnd {
  const text = given.trim();
  const end = parseEither(fleet, text);
  if (end !== undefined) return end;
  if (text.startsWith(SERVICE_PREFIX) || servicesOf(fleet).has(text))
    throw new OperatorError("usage", `the service "${text}" can only be a destination`, {
      hint: FORMS,
    });
  if (!NAMESPACED.test(text) && /[.:]/.test(text))
    throw new OperatorError("usage", `"${text}" is neither a workload nor an address`, {
      hint: FORMS,
    });
  return { kind: "one", text: findWorkload(fleet, idOfPodName(text)).workload.id };
}

/** Parses a destination. Throws OperatorError. */
export function parseDestination(fleet: FleetSnapshot, given: string): QuestionEnd {
  const text = given.trim();
  const services = servicesOf(fleet);
  const isMarked = text.startsWith(SERVICE_PREFIX);
  const end = isMarked ? undefined : parseEither(fleet, text);
  if (end?.kind === "one" && services.has(text)) return { ...end, hiddenService: text };
  if (end !== undefined) return end;
  const key = isMarked ? text.slice(SERVICE_PREFIX.length) : text;
  if (services.has(key)) return { kind: "service", text: key };
  if (isMarked || NAMESPACED.test(text)) throw unknownService(fleet, services, key);
  const name = parseNamedDestination(text);
  if (text.startsWith(DOMAIN_PREFIX)) {
    if (name === undefined)
      throw new OperatorError("usage", `"${text}" has no valid domain name`, {
        hint: "write api.example.com or *.example.com",
      });
  } else if (name !== undefined) checkNotWorkload(fleet, name);
  else if (/^\d+\.|:/.test(text))
    throw new OperatorError("refused", `"${text}" is not a valid address or prefix`, {
      hint: `${FORMS}; put an IPv6 address in brackets before a port`,
    });
  else findWorkload(fleet, text);
  return { kind: "one", text };
}

/** Parses the forms that both ends take. Returns undefined for any other text. */
function parseEither(fleet: FleetSnapshot, text: string): QuestionEnd | undefined {
  if (fleet.records.has(text) || hostRoute(text) !== undefined) return { kind: "one", text };
  if (text.startsWith(GROUP_PREFIX)) return parseGroup(fleet, text);
  if (expandPrefixes(text) !== undefined || isCidr(text)) {
    const prefixes = readPrefixes(text);
    const [first = text] = prefixes;
    if (prefixes.length === 1 && hostRoute(first) !== undefined)
      return { kind: "one", text: first };
    return {
      kind: "prefixes",
      text: prefixes.length === 1 ? first : text,
      prefixes: prefixes.map(packetCidr),
    };
  }
  if (SELECTOR.test(text) || isStartOfIds(fleet, text)) return { kind: "selector", text };
  if (!NAMESPACED.test(text)) return undefined;
  // The id of a pod with a long name is truncated.
  const pod =
    fleet.records.get(idOfPodName(text)) ??
    fleet.registry.workloads.find(
      ({ source, namespace, attributes }) =>
        source === WorkloadSource.KUBERNETES && `${namespace}/${attributes.pod}` === text,
    );
  return pod && { kind: "one", text: pod.id };
}

function isStartOfIds({ workloads }: FleetSnapshot, text: string): boolean {
  return workloads.some(({ workload }) => workload.id.startsWith(`${text}-`));
}

function parseGroup({ configuration }: FleetSnapshot, text: string): QuestionEnd {
  const name = text.slice(GROUP_PREFIX.length);
  const cidrs = configuration.addressGroups.find((each) => each.name === name)?.cidrs ?? [];
  if (cidrs.length > 0) return { kind: "prefixes", text, prefixes: cidrs.map(packetCidr) };
  throw new OperatorError("refused", `there is no address group "${name}" that has addresses`, {
    hint: "`ringwall get address-groups` lists them",
  });
}

function idOfPodName(text: string): string {
  return text.replace("/", "_").replaceAll(".", "__");
}

function servicesOf({ workloads, registry }: FleetSnapshot): ReadonlySet<string> {
  return new Set([
    ...workloads.flatMap(({ workload, outbounds }) => [
      ...workload.rows.map(({ service }) => service),
      ...outbounds,
    ]),
    ...registry.workloads.flatMap(({ clusterPorts }) => clusterPorts.map(({ service }) => service)),
  ]);
}

function unknownService(
  fleet: FleetSnapshot,
  services: ReadonlySet<string>,
  key: string,
): OperatorError {
  const pods = fleet.registry.workloads.flatMap(({ source, namespace, attributes }) =>
    source === WorkloadSource.KUBERNETES && attributes.pod ? `${namespace}/${attributes.pod}` : [],
  );
  const start = key.slice(0, key.indexOf("/") + 4);
  const near = [...services, ...pods].filter((each) => each.startsWith(start)).slice(0, 5);
  return new OperatorError("refused", `there is no pod or service "${key}"`, {
    hint:
      near.length > 0
        ? `did you mean ${near.join(", ")}?`
        : "`ringwall get endpoints` lists the services, and `ringwall get workloads` the pods",
  });
}

/** A workload's host name, such as `db-1.example.com`, would get the verdict of an outside address. */
function checkNotWorkload({ configuration, records }: FleetSnapshot, name: string): void {
  const id = [name.replace(/\..*/, ""), name.replaceAll(".", "-")].find((each) =>
    records.has(each),
  );
  if (id === undefined || hasRuleForName(configuration, name)) return;
  throw new OperatorError("refused", `there is no workload "${name}"`, {
    hint: `did you mean ${id}? For the domain name, write ${DOMAIN_PREFIX}${name}`,
  });
}
