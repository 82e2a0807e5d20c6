import { extname, join } from "node:path";
import { type FindingLine, OperatorError } from "@ringwall/basics";
import { warningAt } from "../hosts.ts";
import { Mapping, syntaxError, type Value, type Variables } from "./inventory.ts";
import { parseValues } from "./values.ts";

/** In Ansible's order of preference. Only the first match for a name is read. */
const EXTENSIONS = ["", ".yml", ".yaml", ".json"];

/** Access to the files beside an inventory. */
export interface InventoryFiles {
  /** Returns the sorted names in a folder, or none if it does not exist. */
  listFolder(folder: string): Promise<string[]>;
  isFolder(path: string): Promise<boolean>;
  readText(file: string): Promise<string>;
}

/**
 * Reads the variables of the named groups or hosts from a `group_vars` or `host_vars` folder. An
 * invalid file is skipped with a warning, unless it mentions one of the `used` variables.
 */
export async function readVariableFiles(
  files: InventoryFiles,
  folder: string,
  names: Iterable<string>,
  used: readonly string[],
  findings: FindingLine[],
): Promise<ReadonlyMap<string, Variables>> {
  const entries = new Set(await files.listFolder(folder));
  const byName = new Map<string, Variables>();
  for (const name of names) {
    const entry = EXTENSIONS.map((extension) => name + extension).find((each) => entries.has(each));
    if (entry === undefined) continue;
    const variables = new Map<string, Value>();
    await readInto(files, variables, join(folder, entry), used, findings);
    byName.set(name, variables);
  }
  return byName;
}

async function readInto(
  files: InventoryFiles,
  variables: Map<string, Value>,
  file: string,
  used: readonly string[],
  findings: FindingLine[],
): Promise<void> {
  if (await files.isFolder(file)) {
    for (const entry of await files.listFolder(file)) {
      if (/^\.|~$/.test(entry) || !EXTENSIONS.includes(extname(entry))) continue;
      await readInto(files, variables, join(file, entry), used, findings);
    }
    return;
  }
  const text = await files.readText(file);
  if (text.startsWith("$ANSIBLE_VAULT")) {
    findings.push(warningAt({ file, line: 0 }, "vault", "", "skipped: the file is encrypted"));
    return;
  }
  try {
    const values = parseValues(file, text, findings) ?? new Mapping();
    if (!(values instanceof Mapping))
      throw syntaxError({ file, line: 0 }, "expected a YAML mapping");
    for (const [key, value] of values) variables.set(key, value);
  } catch (error) {
    const words = new Set(text.match(/\w+/g));
    const isMentioned = (name: string) => (/\W/.test(name) ? text.includes(name) : words.has(name));
    if (!(error instanceof OperatorError) || used.some(isMentioned)) throw error;
    const message = "skipped: invalid, and none of its variables is used";
    findings.push(warningAt({ file, line: 0 }, "yaml", "", message));
  }
}
