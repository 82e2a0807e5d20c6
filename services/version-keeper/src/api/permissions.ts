import type { Delivery, Sender } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { matches } from "@ringwall/keys";
import { readPath } from "@ringwall/policy";
import type { CommitEntry, Names } from "@ringwall/streams";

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
  const touched = paths.find(isInventory) ?? weakens[0];
  if (touched !== undefined && !hasInventoryPermission(names, sender)) {
    const message = `${name} is ${role} and may not change labels and modes, as this does to ${touched}; let an operator apply it`;
    throw new ApiFailure("denied", message);
  }
}

/** Returns whether the sender has the role that making the commit required. */
export function mayConfirm(names: Names, sender: Sender, commit: CommitEntry): boolean {
  const { change, weakens } = commit;
  // A deletion is stored as `<layer>/<path>`.
  const deleted = change.deletes.map((key) => key.slice(key.indexOf("/") + 1));
  const paths = [...change.puts.map(({ path }) => path), ...deleted];
  const needsOperator = weakens > 0 || paths.some(isInventory);
  return !needsOperator || hasInventoryPermission(names, sender);
}

/** Throws ApiFailure `denied` unless the sender may confirm the commit. */
export function checkConfirmPermission(names: Names, sender: Sender, commit: CommitEntry): void {
  if (!mayConfirm(names, sender, commit)) {
    const message = `${sender.name} is ${sender.role} and may not confirm commit ${commit.sequence}, which changes labels or modes; let an operator confirm it`;
    throw new ApiFailure("denied", message);
  }
}

function isInventory(path: string): boolean {
  return readPath(path)?.kind === "Inventory";
}

function hasInventoryPermission(names: Names, { publish }: Sender): boolean {
  return publish.some((pattern) => matches(pattern, names.api("config.inventory")));
}
