import { splitShellWords } from "@ringwall/text-formats/shell-words";
import type { Position } from "../hosts.ts";
import { addHostPattern } from "./host-pattern.ts";
import { type Group, Inventory, syntaxError, type Value } from "./inventory.ts";

const SECTION = /^\[([^:\]\s]+)(?::(\w+))?\]\s*(?:#.*)?$/;
const GROUP_NAME = /^([^:\]\s]+)\s*(?:#.*)?$/;

/**
 * Parses an INI inventory. Throws OperatorError `invalid` with the line of a syntax error. Messages
 * never quote a variable, because it may be a password.
 */
export function parseIniInventory(file: string, text: string): Inventory {
  const inventory = new Inventory(file);
  const declared = new Set(["all", "ungrouped"]);
  const references = new Map<string, Position>();
  let group = inventory.group("ungrouped");
  let kind = "hosts";
  for (const [index, raw] of text.split(/\r\n|\r|\n/).entries()) {
    const line = raw.trim();
    const at = { file, line: index + 1 };
    if (line === "" || line.startsWith("#") || line.startsWith(";")) continue;
    const [, name, sectionKind = "hosts"] = SECTION.exec(line) ?? [];
    if (name !== undefined && ["hosts", "vars", "children"].includes(sectionKind)) {
      group = inventory.group(name);
      kind = sectionKind;
      if (kind === "vars") references.set(name, at);
      else declared.add(name);
    } else if (name !== undefined || (line.startsWith("[") && line.endsWith("]"))) {
      throw syntaxError(at, "expected [group], [group:vars] or [group:children]");
    } else if (kind === "hosts") {
      addHostLine(inventory, group, line, at);
    } else if (kind === "vars") {
      group.variables.set(...parseAssignment(line, at));
    } else {
      const child = GROUP_NAME.exec(line)?.[1];
      if (child === undefined) throw syntaxError(at, "expected the name of a group");
      inventory.group(child).parents.add(group);
      references.set(child, at);
    }
  }
  for (const [name, at] of references) {
    if (!declared.has(name)) throw syntaxError(at, `group ${name} has no section [${name}]`);
  }
  return inventory;
}

function addHostLine(inventory: Inventory, group: Group, line: string, at: Position): void {
  const { words, isQuoteOpen } = splitShellWords(line);
  if (isQuoteOpen) throw syntaxError(at, "a quote is not closed");
  const [pattern = "", ...assignments] = words;
  if (pattern.includes("=")) {
    throw syntaxError(at, `expected a host name; put variables under [${group.name}:vars]`);
  }
  const variables = new Map(assignments.map((each) => parseAssignment(each, at)));
  addHostPattern(inventory, pattern, at.line, group, variables);
}

function parseAssignment(text: string, at: Position): [string, Value] {
  const equals = text.indexOf("=");
  if (equals < 0) throw syntaxError(at, "expected a variable, as key=value");
  return [text.slice(0, equals).trim(), parseValue(text.slice(equals + 1).trim())];
}

/** Ansible reads a value as a Python literal if it is one, and a comment may follow a literal. */
function parseValue(text: string): Value {
  // A list or dictionary cannot become a label, so its items are not parsed.
  if (/^(?:\[.*\]|\{(?![{%]).*\})\s*(?:#.*)?$/.test(text)) return [];
  const literal = /^(?:"([^"]*)"|'([^']*)'|(\d+(?:\.\d+)?|True|False)|None)\s*(?:#.*)?$/.exec(text);
  return literal === null ? text : (literal[1] ?? literal[2] ?? literal[3] ?? null);
}
