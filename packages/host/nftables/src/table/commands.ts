/** The steps of a transaction on one table. They stay typed until they reach the socket or nft. */
import { elementCommands, toScript } from "./script.ts";
import type { AddressSet, BindingSet } from "./table.ts";

export type Command =
  | {
      readonly kind: "elements";
      readonly verb: "add" | "delete";
      readonly set: string;
      /** Never empty. */
      readonly elements: readonly string[];
      /** True if the set holds bare addresses. Other elements are in nft's syntax. */
      readonly areAddresses: boolean;
    }
  | {
      readonly kind: "chain" | "set" | "map";
      /** A chain is added without a hook or rules. */
      readonly verb: "add" | "flush" | "delete";
      readonly name: string;
    }
  /** Declarations and rules, which only nft can compile. It ends with a line break. */
  | { readonly kind: "script"; readonly text: string };

/** Commands that take effect together, in their order. */
export type Transaction = readonly Command[];

/** Returns the command that runs a script, or no command if it is empty. */
export function scriptCommands(text: string): Command[] {
  return text === "" ? [] : [{ kind: "script", text }];
}

/** Returns the command that changes a set, or no command if there are no elements. */
export function changeElements(
  verb: "add" | "delete",
  set: AddressSet | BindingSet,
  elements: readonly string[],
): Command[] {
  if (elements.length === 0) return [];
  const areAddresses = "interval" in set && !set.interval;
  return [{ kind: "elements", verb, set: set.name, elements, areAddresses }];
}

/** Returns a transaction as a script for nft. */
export function formatTransaction(table: string, transaction: Transaction): string {
  const format = (command: Command): string => {
    if (command.kind === "script") return command.text;
    return command.kind === "elements"
      ? toScript(elementCommands(command.verb, table, command.set, command.elements))
      : `${command.verb} ${command.kind} ${table} ${command.name}\n`;
  };
  return transaction.map(format).join("");
}
