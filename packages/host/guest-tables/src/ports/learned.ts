/** Reads what the kernel has learned in the port table, and writes it back. */
import { elementCommands, isJsonObject, type LiveTable, toScript } from "@ringwall/nftables";
import { readElement } from "./binding-sets.ts";
import { PORT_TABLE, type PortTable } from "./port-table.ts";

interface LearnedElement {
  /** The index of the interface. Unlike a name, it is not reused when a guest stops. */
  readonly port: number;
  /** The element in nft's syntax. */
  readonly text: string;
  /** True if the port is gone and the element never expires. */
  readonly isStale: boolean;
}

/** The elements of each set that has any, by its name. */
export type Learned = ReadonlyMap<string, readonly LearnedElement[]>;

/** `indexes` has the index of each interface by name, and must be newer than the listing. */
export function readLearned(
  live: Pick<LiveTable, "members">,
  indexes: ReadonlyMap<string, number>,
): Learned {
  const existing = new Set(indexes.values());
  const read = (listed: unknown): LearnedElement[] => {
    const { key } = readElement(listed, indexes);
    const port = Number(key[0]);
    if (!Number.isInteger(port)) return [];
    const isTimed = isJsonObject(listed) && isJsonObject(listed.elem);
    return [{ port, text: key.join(" . "), isStale: !isTimed && !existing.has(port) }];
  };
  const filled = [...live.members].filter(([, elements]) => elements.length > 0);
  return new Map(filled.map(([set, elements]) => [set, elements.flatMap(read)]));
}

/** Returns the ports in a set, without the stale ones. */
export function learnedPorts(learned: Learned, set: string): number[] {
  return (learned.get(set) ?? []).filter(({ isStale }) => !isStale).map(({ port }) => port);
}

/** Returns the script that adds the current elements to a new table, or deletes the stale ones. */
export function learnedScript(verb: "add" | "delete", table: PortTable, learned: Learned): string {
  return toScript(
    table.learnedSets.flatMap(({ name }) => {
      const elements = (learned.get(name) ?? []).filter(
        ({ isStale }) => isStale === (verb === "delete"),
      );
      const texts = elements.map(({ text }) => text);
      return elementCommands(verb, PORT_TABLE, name, texts);
    }),
  );
}
