import type { Delivery, Sender } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { matches } from "@ringwall/keys";
import { setsLabelsOrModes } from "@ringwall/policy";
import type { Names, TreeChange } from "@ringwall/streams";

/** Returns the signer of a request. Throws ApiFailure `unsigned` if it has no signature. */
export function senderOf({ sender }: Delivery): Sender {
  if (sender === undefined) {
    throw new ApiFailure("unsigned", "the request is not signed");
  }
  return sender;
}

/**
 * Only operators may change workload labels and modes, which decide what rules apply to a host.
 * Throws ApiFailure `denied` if the sender may only write rules and the commit touches an inventory
 * file (`paths`) or takes workloads out of enforced mode (`weakens`).
 */
export function checkInventoryPermission(
  names: Names,
  sender: Sender,
  paths: readonly string[],
  weakens: readonly string[],
): void {
  const { name, role } = sender;
  const touched = paths.find(setsLabelsOrModes) ?? weakens[0];
  if (touched !== undefined && !hasOperatorRole(names, sender)) {
    const message = `${name} is ${role} and may not change labels and modes, as this does to ${touched}; let an operator apply it`;
    throw new ApiFailure("denied", message);
  }
}

/** Returns the paths that a change writes or deletes, in either layer. */
export function changedPaths({ puts, deletes }: TreeChange): string[] {
  return [...puts.map(({ path }) => path), ...deletes.map(pathOfKey)];
}

/** Returns the path in a file's key, which is `<layer>/<path>`. */
export function pathOfKey(key: string): string {
  return key.slice(key.indexOf("/") + 1);
}

/** True for operators and admins, whose keys have the permission `config.inventory`. */
export function hasOperatorRole(names: Names, { publish }: Sender): boolean {
  return publish.some((pattern) => matches(pattern, names.api("config.inventory")));
}

/** True for the roles from observer up. */
export function mayReadFlows(names: Names, { publish }: Sender): boolean {
  return publish.some((pattern) => matches(pattern, names.api("flow.list")));
}
