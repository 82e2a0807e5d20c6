import { OperatorError } from "@ringwall/basics";
import { compareBytes } from "@ringwall/labels";
import type { Position } from "../hosts.ts";

/** A value in an inventory. Scalars keep their text, so that `1.10` does not become `1.1`. */
export type Value = string | null | readonly Value[] | Mapping;

/** A YAML or JSON mapping. */
export class Mapping extends Map<string, Value> {
  /** The line of each key, where it is known. */
  readonly lines = new Map<string, number>();
}

/** The variables of a host or group. */
export type Variables = ReadonlyMap<string, Value>;

/** An Ansible group. */
export interface Group {
  readonly name: string;
  readonly parents: Set<Group>;
  readonly variables: Map<string, Value>;
}

/** An Ansible host, with the line that first names it and the groups that list it directly. */
export interface InventoryHost {
  readonly name: string;
  readonly line: number;
  readonly groups: Set<Group>;
  readonly variables: Map<string, Value>;
}

/** Maximum number of hosts, equal to the number of documents that a tree can hold. */
export const HOSTS_MAX = 100_000;
const GROUP_DEPTH_MAX = 128;

/** Builds the error for an inventory that cannot be read as a whole. */
export function syntaxError({ file, line }: Position, message: string): OperatorError {
  return new OperatorError("invalid", `${line > 0 ? `${file}:${line}` : file}: ${message}`);
}

/** The hosts and groups of one inventory file. */
export class Inventory {
  readonly file: string;
  readonly hosts = new Map<string, InventoryHost>();
  readonly groups = new Map<string, Group>();
  readonly #depths = new Map<Group, number>();

  constructor(file: string) {
    this.file = file;
  }

  /** Returns a group, and creates it on first use. */
  group(name: string): Group {
    const group = this.groups.get(name) ?? { name, parents: new Set(), variables: new Map() };
    this.groups.set(name, group);
    return group;
  }

  /** Adds a host to a group. Later variables override earlier ones. */
  addHost(name: string, line: number, group: Group, variables: Variables = new Map()): void {
    const host = this.hosts.get(name) ?? { name, line, groups: new Set(), variables: new Map() };
    this.hosts.set(name, host);
    if (this.hosts.size > HOSTS_MAX) {
      throw syntaxError({ file: this.file, line }, `more than ${HOSTS_MAX} hosts; split the file`);
    }
    if (group.name !== "all" && group.name !== "ungrouped") host.groups.add(group);
    for (const [key, value] of variables) host.variables.set(key, value);
  }

  /**
   * Returns all groups of a host, including `all`, from lowest to highest variable precedence: by
   * depth, then `ansible_group_priority`, then name. Call it only after the whole file is read.
   * https://docs.ansible.com/ansible/latest/inventory_guide/intro_inventory.html#how-variables-are-merged
   */
  groupsOf(host: InventoryHost): Group[] {
    const groups = new Set(host.groups.size > 0 ? host.groups : [this.group("ungrouped")]);
    for (const group of groups) for (const parent of group.parents) groups.add(parent);
    return [...groups.add(this.group("all"))].sort(
      (a, b) =>
        this.#depth(a, 0) - this.#depth(b, 0) ||
        priorityOf(a) - priorityOf(b) ||
        compareBytes(a.name, b.name),
    );
  }

  /** Returns the length of the longest path from `all` to the group. */
  #depth(group: Group, nesting: number): number {
    if (group.name === "all") return 0;
    if (nesting > GROUP_DEPTH_MAX) {
      const problem = `contains itself, or is nested deeper than ${GROUP_DEPTH_MAX} levels`;
      throw syntaxError({ file: this.file, line: 0 }, `group ${group.name} ${problem}`);
    }
    let depth = this.#depths.get(group);
    if (depth === undefined) {
      depth = 1;
      for (const parent of group.parents) {
        depth = Math.max(depth, this.#depth(parent, nesting + 1) + 1);
      }
      this.#depths.set(group, depth);
    }
    return depth;
  }
}

function priorityOf(group: Group): number {
  return Number(group.variables.get("ansible_group_priority") ?? 1);
}
