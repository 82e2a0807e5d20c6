import { stringify } from "yaml";
import { DeclaredError } from "../errors.ts";
import { isTagType, type Profile, type TypeRule } from "../profile/profile.ts";
import { relPathProblem, sortPaths } from "../tree/path.ts";
import { label, uniqueStrings, versionOne } from "./fields.ts";
import { type Fields, readFields } from "./strict-yaml.ts";
import { typeRules } from "./type-rules.ts";

export const MANIFEST_FILE = "manifest.yaml";

/** The names that a manifest may have. */
export const MANIFEST_FILES: readonly string[] = [MANIFEST_FILE, "manifest.yml"];

/** Defines which parts of a gateway's configuration the repo manages. */
export interface Manifest {
  /** Informational label: the version of the standards that the tree follows. */
  readonly standardsVersion?: string;
  /** Managed types as `module/type`, in file order. Types listed only in `type_rules` come last. */
  readonly types: readonly string[];
  /** Rules for types that the profile does not know. */
  readonly typeRules: ReadonlyMap<string, TypeRule>;
  /** Unmanaged folders of a collection. They are never declared, read or written. */
  readonly leaveOut: readonly string[];
  readonly tagProviders: readonly string[];
  readonly excludeTagProviders: readonly string[];
  readonly readOnlyTagProviders: readonly string[];
}

/** What the repo manages: `gateways/<gateway>/manifest.yaml`. */
interface ManifestKeys {
  /** 1. */
  schema_version: 1;
  /** A label for people: which standards the tree follows. */
  standards_version?: string;
  /** Types that are declared, as `module/type`; all others are left alone. */
  types: string[];
  /** Class and secret places of types that no profile knows, by `module/type`. */
  type_rules?: ReadonlyMap<string, TypeRule>;
  /** Folders below a type that the repo does not manage. */
  leave_out?: string[];
  /** Tag providers that are declared. */
  tag_providers?: string[];
  /** Tag providers that are never read or written. */
  exclude_tag_providers?: string[];
  /** Tag providers managed outside this repo. They are treated as excluded. */
  read_only_tag_providers?: string[];
}

const provider = uniqueStrings((text) =>
  text.includes("/") || relPathProblem(text) !== undefined
    ? `"${text}" is not a valid provider name`
    : undefined,
);

const typeProblem = (text: string) =>
  text.split("/").length !== 2 || relPathProblem(text) !== undefined
    ? `"${text}" is not module/type`
    : undefined;

/** Returns why a `leave_out` entry is invalid, or undefined if it is valid. */
export function leaveOutProblem(text: string): string | undefined {
  return text.split("/").length < 3 || relPathProblem(text) !== undefined
    ? `"${text}" is not a folder below module/type; to exclude a whole type, remove it from types`
    : undefined;
}

const FIELDS: Fields<Required<ManifestKeys>> = {
  schema_version: versionOne,
  standards_version: label,
  types: uniqueStrings(typeProblem),
  type_rules: typeRules(typeProblem),
  leave_out: uniqueStrings(leaveOutProblem),
  tag_providers: provider,
  exclude_tag_providers: provider,
  read_only_tag_providers: provider,
};

/** Reads a manifest's text. Throws DeclaredError `manifest` with every finding. */
export function readManifest(text: string, path: string = MANIFEST_FILE): Manifest {
  const read = readFields({ path, text, code: "manifest" }, FIELDS);
  for (const key of ["schema_version", "types"] as const) {
    if (read[key] === undefined) {
      const message = `the key ${key} is missing`;
      throw new DeclaredError("manifest", `${path}: ${message}`, [
        { path, code: "value-invalid", message },
      ]);
    }
  }
  const rules = read.type_rules ?? new Map<string, TypeRule>();
  return {
    ...(read.standards_version === undefined ? {} : { standardsVersion: read.standards_version }),
    types: [...new Set([...(read.types ?? []), ...rules.keys()])],
    typeRules: rules,
    leaveOut: read.leave_out ?? [],
    tagProviders: read.tag_providers ?? [],
    excludeTagProviders: read.exclude_tag_providers ?? [],
    readOnlyTagProviders: read.read_only_tag_providers ?? [],
  };
}

/** Writes a manifest that names these types, providers and folders, in byte order. */
export function writeManifest(
  profile: Profile,
  types: readonly string[],
  tagProviders: readonly string[],
  leaveOut: readonly string[] = [],
): string {
  const lines = ["schema_version: 1", ...listLines("types", types)];
  if (leaveOut.length > 0) for (const line of listLines("leave_out", leaveOut)) lines.push(line);
  if (profile.tagTypes.length > 0)
    for (const line of listLines("tag_providers", tagProviders)) lines.push(line);
  return `${lines.join("\n")}\n`;
}

function listLines(key: string, names: readonly string[]): string[] {
  if (names.length === 0) return [`${key}: []`];
  return [`${key}:`, ...sortPaths([...names]).map((name) => `  - ${scalar(name)}`)];
}

const YAML_1_1_WORD = /^(?:yes|no|on|off|y|n)$/i;

/** Formats a YAML scalar: plain if every YAML version reads it back unchanged, otherwise quoted. */
function scalar(name: string): string {
  const isOneLine = !/[\r\n\u0085\u2028\u2029]/.test(name) && !YAML_1_1_WORD.test(name);
  return isOneLine && stringify([name], { lineWidth: 0 }) === `- ${name}\n`
    ? name
    : JSON.stringify(name);
}

/** Case-insensitive set of the tag providers that are never declared, read or written. */
export class ExcludedProviders {
  readonly #folded: ReadonlySet<string>;
  /** The names in their original case, in byte order. */
  readonly names: readonly string[];

  constructor(profile: Profile, manifest: Manifest | undefined, further: readonly string[] = []) {
    const names = [
      ...profile.excludedProviders,
      ...(manifest?.excludeTagProviders ?? []),
      ...(manifest?.readOnlyTagProviders ?? []),
      ...further,
    ];
    this.names = sortPaths([...new Set(names)]);
    this.#folded = new Set(names.map(foldAscii));
  }

  /** True if a provider is excluded, whatever the case of its ASCII letters. */
  has(provider: string): boolean {
    return this.#folded.has(foldAscii(provider));
  }

  /** True if a collection path belongs to an excluded provider. */
  hasPath(profile: Profile, path: string): boolean {
    const [module, type, name] = path.split("/", 3);
    return name !== undefined && isTagType(profile, `${module}/${type}`) && this.has(name);
  }
}

function foldAscii(text: string): string {
  return text.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
}
