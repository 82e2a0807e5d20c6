import { DeclaredError } from "../errors.ts";
import { LIMITS } from "../limits.ts";
import type { Os } from "../lints/names.ts";
import { folderName, oneOf, uniqueStrings, versionOne, wholeNumber } from "./fields.ts";
import { type Fields, readFields } from "./strict-yaml.ts";

/** A parsed `targets/<env>.yaml`: which gateway serves the environment, and where it runs. */
export interface Target {
  readonly gateway: string;
  readonly environment: string;
  readonly os: Os;
  /** Addresses or names of the gateway's nodes, for people and other tools. */
  readonly nodes: readonly string[];
  /** Maximum length of a collection path, in UTF-16 code units. */
  readonly pathBudget?: number;
  readonly excludeTagProviders: readonly string[];
}

/** Which folder below `gateways/` an environment uses: `targets/<env>.yaml`. */
interface TargetKeys {
  /** 1. */
  schema_version: 1;
  /** Name of that folder. */
  gateway: string;
  /** The file's name, without its extension. */
  environment: string;
  /** `linux` or `windows`, whose names are stricter; default `linux`. */
  os?: Os;
  /** Addresses or names of the nodes, for people and other tools. */
  nodes?: string[];
  /** Maximum length of a path on Windows, in UTF-16 units. */
  path_budget?: number;
  /** Tag providers that are never read or written there. */
  exclude_tag_providers?: string[];
}

const anyText = uniqueStrings((text) =>
  text === "" ? "the list contains an empty string" : undefined,
);

const FIELDS: Fields<Required<TargetKeys>> = {
  schema_version: versionOne,
  gateway: folderName,
  environment: folderName,
  os: oneOf(["linux", "windows"]),
  nodes: anyText,
  path_budget: wholeNumber(1, LIMITS.windowsPath),
  exclude_tag_providers: anyText,
};

/** Collection names that the live system reserves. */
const RESERVED: ReadonlySet<string> = new Set(["system", "external", "core", "local"]);

/** Returns why an environment name is invalid, or undefined if it is valid. */
export function environmentProblem(name: string): string | undefined {
  const read = folderName(name);
  if (!read.ok) return `the environment "${name}" ${read.reason}`;
  return RESERVED.has(name.toLowerCase())
    ? `the environment can't be "${name}": the name is reserved`
    : undefined;
}

/** Reads a target's text. Throws DeclaredError `target` with every finding. */
export function readTarget(text: string, path: string, environment: string): Target {
  const read = readFields({ path, text, code: "target" }, FIELDS);
  const fail = (message: string) =>
    new DeclaredError("target", `${path}: ${message}`, [{ path, code: "value-invalid", message }]);
  const { gateway } = read;
  if (read.schema_version === undefined) throw fail("the key schema_version is missing");
  if (gateway === undefined) throw fail('the required key "gateway" is missing');
  if (read.environment !== environment) {
    throw fail(`environment must be ${environment}, to match the file name`);
  }
  const problem = environmentProblem(environment);
  if (problem !== undefined) throw fail(problem);
  return {
    gateway,
    environment,
    os: read.os ?? "linux",
    nodes: read.nodes ?? [],
    ...(read.path_budget === undefined ? {} : { pathBudget: read.path_budget }),
    excludeTagProviders: read.exclude_tag_providers ?? [],
  };
}

/** Returns the text of a new target file. */
export function writeTarget(gateway: string, environment: string, os: Os): string {
  return `schema_version: 1\ngateway: ${gateway}\nenvironment: ${environment}\nos: ${os}\n`;
}
