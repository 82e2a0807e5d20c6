import { readdir, stat } from "node:fs/promises";
import { extname, join } from "node:path";
import { type FindingLine, systemCode } from "../../errors.ts";
import { toReadError } from "../../input/read-input.ts";
import { warningAt } from "../hosts.ts";
import { readInventoryText } from "../read-text.ts";
import { Mapping, syntaxError, type Value, type Variables } from "./inventory.ts";
import { parseValues } from "./values.ts";

/** In Ansible's order of preference. Only the first match for a name is read. */
const EXTENSIONS = ["", ".yml", ".yaml", ".json"];

/** Reads the variables of the named groups or hosts from a `group_vars` or `host_vars` folder. */
export async function readVariableFiles(
  folder: string,
  names: Iterable<string>,
  findings: FindingLine[],
): Promise<ReadonlyMap<string, Variables>> {
  const entries = new Set(await listFolder(folder));
  const byName = new Map<string, Variables>();
  for (const name of names) {
    const entry = EXTENSIONS.map((extension) => name + extension).find((each) => entries.has(each));
    if (entry === undefined) continue;
    const variables = new Map<string, Value>();
    await readInto(variables, join(folder, entry), findings);
    byName.set(name, variables);
  }
  return byName;
}

async function listFolder(folder: string): Promise<string[]> {
  try {
    return (await readdir(folder)).sort();
  } catch (error) {
    if (systemCode(error) === "ENOENT") return [];
    throw toReadError(folder, error);
  }
}

async function readInto(
  variables: Map<string, Value>,
  file: string,
  findings: FindingLine[],
): Promise<void> {
  const status = await stat(file).catch((error) => Promise.reject(toReadError(file, error)));
  if (status.isDirectory()) {
    for (const entry of await listFolder(file)) {
      if (/^\.|~$/.test(entry) || !EXTENSIONS.includes(extname(entry))) continue;
      await readInto(variables, join(file, entry), findings);
    }
    return;
  }
  const text = await readInventoryText(file);
  if (text.startsWith("$ANSIBLE_VAULT")) {
    findings.push(warningAt({ file, line: 0 }, "vault", "", "skipped: the file is encrypted"));
    return;
  }
  const values = parseValues(file, text, findings) ?? new Mapping();
  if (!(values instanceof Mapping)) throw syntaxError({ file, line: 0 }, "expected a YAML mapping");
  for (const [key, value] of values) variables.set(key, value);
}
