/** The steps of a transaction on one table. They stay typed until they reach the socket or nft. */
import { elementCommands, tableScript, toScript } from "./script.ts";
import type { AddressSet, BindingSet, Chain, VerdictMap } from "./table.ts";
import { verdictEntry } from "./verdict-map.ts";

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
  | {
      readonly kind: "verdicts";
      readonly verb: "add" | "delete";
      readonly map: string;
      readonly key: VerdictMap["key"];
      /** Never empty. A deletion uses only the keys. */
      readonly targets: readonly (readonly [key: string, chain: string])[];
    }
  /** Adds sets with their elements, and chains with their rules. A chain that exists gets them appended. */
  | {
      readonly kind: "declarations";
      readonly addressSets: readonly AddressSet[];
      readonly chains: readonly Chain[];
    }
  /** Commands in nft's syntax. It ends with a line break. */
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
  set: AddressSet,
  elements: readonly string[],
): Command[] {
  if (elements.length === 0) return [];
  return [{ kind: "elements", verb, set: set.name, elements, areAddresses: !set.interval }];
}

/** Returns the command that adds or deletes the entries with these keys, or no command if there are none. */
export function changeBindings(
  verb: "add" | "delete",
  set: BindingSet | VerdictMap,
  keys: readonly string[],
): Command[] {
  if (keys.length === 0) return [];
  if ("targets" in set) {
    const targets = keys.map((key) => [key, set.targets.get(key) ?? ""] as const);
    return [{ kind: "verdicts", verb, map: set.name, key: set.key, targets }];
  }
  const elements = verb === "add" ? keys.map((key) => `${key} ${set.entries.get(key)}`) : keys;
  return [{ kind: "elements", verb, set: set.name, elements, areAddresses: false }];
}

/** Returns a transaction as a script for nft. */
export function formatTransaction(table: string, transaction: Transaction): string {
  const format = (command: Command): string => {
    switch (command.kind) {
      case "script":
        return command.text;
      case "declarations":
        return tableScript({ ...command, name: table });
      case "elements":
        return toScript(elementCommands(command.verb, table, command.set, command.elements));
      case "verdicts": {
        const { verb, map, targets } = command;
        const elements = targets.map((each) =>
          verb === "add" ? verdictEntry(each).join(" ") : each[0],
        );
        return toScript(elementCommands(verb, table, map, elements));
      }
      default:
        return `${command.verb} ${command.kind} ${table} ${command.name}\n`;
    }
  };
  return transaction.map(format).join("");
}
