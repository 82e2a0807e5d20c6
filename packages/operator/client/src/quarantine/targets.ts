import { count, OperatorError } from "@ringwall/basics";
import { matches } from "@ringwall/labels";
import {
  containsCidr,
  type EffectiveWorkload,
  findQuarantines,
  isAddress,
  isCidr,
  LIMITS,
  type Quarantine,
  visibleAddresses,
  type WorkloadSpec,
} from "@ringwall/policy";
import { normalizeCidr } from "@ringwall/rendered";
import { isWorkloadId } from "@ringwall/wire";
import { type FleetSnapshot, findWorkload } from "../fleet/fleet.ts";
import { unmatchedText } from "../fleet/unmatched.ts";
import { readPrefixes } from "../text/read-prefixes.ts";
import { readSelector } from "../text/read-selector.ts";
import { addressRecorder } from "./addresses.ts";

/** Each allowed workload gets a label. More than a few suggest a prefix that is too wide. */
const MAX_ALLOWED_WORKLOADS = 16;

/** Returns the workloads that an id or a selector names. Throws OperatorError if there are none. */
export function selectWorkloads(fleet: FleetSnapshot, target: string): EffectiveWorkload[] {
  if (isWorkloadId(target)) return [findWorkload(fleet, target)];
  const selector = readSelector(target);
  const chosen = fleet.workloads.filter(({ labels }) => matches(selector, labels));
  if (chosen.length > 0) return chosen;
  const message = unmatchedText(selector, fleet.workloads);
  throw new OperatorError("refused", `${message}; nothing was written`);
}

/** Returns the quarantines that an id or a selector names. An id may have left the registry. */
export function selectQuarantines(fleet: FleetSnapshot, target: string): Quarantine[] {
  const ids = isWorkloadId(target)
    ? [target]
    : selectWorkloads(fleet, target).map(({ workload }) => workload.id);
  const found = findQuarantines(fleet.configuration).filter(({ workload }) =>
    ids.includes(workload),
  );
  if (found.length > 0) return found;
  throw new OperatorError("refused", `${target} is not quarantined; nothing was written`, {
    hint: "`ringwall quarantine --list` lists the quarantines",
  });
}

/** Returns the quarantines of some hosts. A host that already has one keeps its recorded addresses. */
export function planQuarantines(
  fleet: FleetSnapshot,
  hosts: readonly EffectiveWorkload[],
  allow: readonly string[],
): Quarantine[] {
  const recorded = new Map(
    findQuarantines(fleet.configuration).map(({ workload, addresses }) => [workload, addresses]),
  );
  const quarantined = new Set([...recorded.keys(), ...hosts.map(({ workload }) => workload.id)]);
  if (quarantined.size > LIMITS.quarantines) {
    const what = `${count(quarantined.size, "quarantine")}, but the limit is ${LIMITS.quarantines}`;
    throw new OperatorError("refused", `this would make ${what}; nothing was written`, {
      hint: "isolate a large group with one admin ruleset that denies its prefixes",
    });
  }
  const allowed = readAllowed(fleet, allow, quarantined);
  const addressesOf = addressRecorder(fleet, quarantined);
  return hosts.map(({ workload }) => ({
    workload: workload.id,
    addresses: sortedSet([...(recorded.get(workload.id) ?? []), ...addressesOf(workload)]),
    ...allowed,
  }));
}

/** Resolves the values of `--allow`. A prefix also names the workloads that have an address in it. */
function readAllowed(
  fleet: FleetSnapshot,
  allow: readonly string[],
  quarantined: ReadonlySet<string>,
): Pick<Quarantine, "allowedPrefixes" | "allowedWorkloads"> {
  const prefixes: string[] = [];
  const ids: string[] = [];
  for (const text of allow.flatMap(readPrefixes)) {
    if (isAddress(text) || isCidr(text)) {
      const prefix = readPrefix(text);
      prefixes.push(prefix);
      for (const { workload } of fleet.workloads) {
        const isInside = visibleAddresses(workload).some((address) =>
          containsCidr(prefix, address),
        );
        if (isInside && !quarantined.has(workload.id)) ids.push(workload.id);
      }
    } else if (isWorkloadId(text) || text.includes("=")) {
      for (const { workload } of selectWorkloads(fleet, text)) {
        if (quarantined.has(workload.id)) throw badAllow(text, `${workload.id} is quarantined`);
        const addresses = callingAddresses(workload);
        if (addresses.length === 0 && workload.local !== undefined)
          throw badAllow(text, `${workload.id} is masqueraded; allow its host ${workload.host}`);
        if (addresses.length === 0) throw badAllow(text, `${workload.id} has no address`);
        ids.push(workload.id);
        prefixes.push(...addresses.map(normalizeCidr));
      }
    } else throw badAllow(text, "write a workload id, a selector, an address or a prefix");
  }
  const allowedWorkloads = sortedSet(ids);
  if (allowedWorkloads.length > MAX_ALLOWED_WORKLOADS) {
    const found = count(allowedWorkloads.length, "workload");
    throw badAllow(allow.join(", "), `this names ${found}; the limit is ${MAX_ALLOWED_WORKLOADS}`);
  }
  return { allowedPrefixes: sortedSet(prefixes), allowedWorkloads };
}

/** Leaves out local addresses and those of container bridges, which other hosts may have too. */
function callingAddresses(spec: WorkloadSpec): string[] {
  return visibleAddresses(spec).filter((address) => !spec.bridgeAddresses?.includes(address));
}

function readPrefix(text: string): string {
  const prefix = normalizeCidr(text);
  if (prefix.endsWith("/0")) throw badAllow(text, "a /0 prefix would allow everyone");
  const address = (cidr: string) => normalizeCidr(cidr.replace(/\/\d+$/, ""));
  if (address(text) === address(prefix)) return prefix;
  throw badAllow(text, `host bits are set; write ${address(text)} or ${prefix}`);
}

function badAllow(text: string, problem: string): OperatorError {
  return new OperatorError("usage", `--allow ${text}: ${problem}`);
}

function sortedSet(texts: readonly string[]): string[] {
  return [...new Set(texts)].sort();
}
