import type { FindingLine } from "@ringwall/basics";
import { errorAt } from "../hosts.ts";
import { addHostPattern } from "./host-pattern.ts";
import { type Group, Inventory, Mapping, syntaxError, type Value } from "./inventory.ts";

/** Builds an inventory from a YAML inventory or from the JSON of `ansible-inventory --list`. */
export function buildInventory(file: string, root: Value, findings: FindingLine[]): Inventory {
  if (!(root instanceof Mapping)) {
    throw syntaxError({ file, line: 0 }, "expected a mapping of groups, such as all:");
  }
  if (typeof root.get("plugin") === "string") {
    const advice = "import the output of ansible-inventory --list instead";
    throw syntaxError({ file, line: 0 }, `this file configures an inventory plugin; ${advice}`);
  }
  const builder = new InventoryBuilder(file, findings);
  for (const [name, body] of root) {
    if (name !== "_meta") builder.addGroup(name, body, root.lines.get(name) ?? 0);
  }
  const meta = root.get("_meta");
  if (meta instanceof Mapping) builder.addHostVariables(meta.get("hostvars") ?? null);
  return builder.inventory;
}

class InventoryBuilder {
  readonly inventory: Inventory;
  readonly #findings: FindingLine[];
  /** The definitions already read for each group. Aliases can repeat one exponentially often. */
  readonly #seen = new Map<Group, Set<Value>>();

  constructor(file: string, findings: FindingLine[]) {
    this.inventory = new Inventory(file);
    this.#findings = findings;
  }

  addGroup(name: string, body: Value, line: number): Group {
    const group = this.inventory.group(name);
    const seen = this.#seen.get(group) ?? new Set();
    if (seen.has(body)) return group;
    this.#seen.set(group, seen.add(body));
    const sections = Array.isArray(body)
      ? new Mapping([["hosts", body]])
      : this.#mapping(body, name, line);
    for (const [key, section] of sections) {
      this.#addSection(group, key, section, sections.lines.get(key) ?? line);
    }
    return group;
  }

  addHostVariables(hosts: Value): void {
    for (const [name, variables] of this.#mapping(hosts, "hostvars", 0)) {
      const all = this.inventory.group("all");
      this.inventory.addHost(name, 0, all, this.#mapping(variables, name, 0));
    }
  }

  #addSection(group: Group, key: string, section: Value, line: number): void {
    if (key === "vars") {
      for (const entry of this.#mapping(section, group.name, line)) group.variables.set(...entry);
    } else if (key === "hosts" || key === "children") {
      const members = this.#members(section, group.name, line);
      for (const [name, value] of members) {
        const at = members.lines.get(name) ?? line;
        if (key === "children") this.addGroup(name, value, at).parents.add(group);
        else addHostPattern(this.inventory, name, at, group, this.#mapping(value, name, at));
      }
    } else {
      const message = `"${key}" is not one of hosts, children and vars; check the indentation`;
      this.#findings.push(
        errorAt({ file: this.inventory.file, line }, "group", group.name, message),
      );
    }
  }

  /** Hosts and children are a mapping in YAML, a list of names in JSON, or a single name. */
  #members(value: Value, subject: string, line: number): Mapping {
    const names = typeof value === "string" ? [value] : value;
    return Array.isArray(names) && names.every((name) => typeof name === "string")
      ? new Mapping(names.map((name) => [name, null]))
      : this.#mapping(value, subject, line);
  }

  #mapping(value: Value, subject: string, line: number): Mapping {
    if (value instanceof Mapping) return value;
    if (value === null || value === "") return new Mapping();
    throw syntaxError({ file: this.inventory.file, line }, `expected a mapping under ${subject}`);
  }
}
