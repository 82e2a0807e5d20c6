import { DeclaredError } from "../errors.ts";
import type { Layer } from "../tree/tree.ts";

/** How the files of a type are laid out, and whether its resources carry a uuid. */
export type TypeClass = "named" | "named-no-uuid" | "singleton";

/** A location in a JSON file that may hold a reference to a secret, but never its value. */
export interface SecretPath {
  /** Name of the file in the resource's folder. */
  readonly file: string;
  /** Keys from the root. */
  readonly keys: readonly string[];
}

/** The layout and secret locations of a resource type. */
export interface TypeRule {
  readonly class: TypeClass;
  readonly secretPaths: readonly SecretPath[];
  /** True if `secretPaths` is exhaustive. Otherwise keys are also checked by name. */
  readonly secretPathsAreAll: boolean;
  /** If set, each unit is a folder with only `file`, and its name has at most `mostComponents`. */
  readonly document?: { readonly file: string; readonly mostComponents: number };
}

/** Describes one kind of live system, such as a Ringwall control plane, purely as data. */
export interface Profile {
  readonly name: string;
  /** Namespace for generated UUIDs. Absent if the profile generates none. */
  readonly uuidDomain?: string;
  /** By `module/type`. */
  readonly types: ReadonlyMap<string, TypeRule>;
  /** Types that are never declared, read or written. */
  readonly denied: ReadonlySet<string>;
  /** Module of the tag types, whose files are stored under `tags/`. */
  readonly tagModule: string;
  /** In build order; empty where there are none. */
  readonly tagTypes: readonly string[];
  /** File names that must not be used as the name of a tag folder. */
  readonly memberNames: ReadonlySet<string>;
  /** Names of files that the live system generates itself. */
  readonly ownFiles: ReadonlySet<string>;
  /** Tag providers that are never declared, read or written. */
  readonly excludedProviders: readonly string[];
  /** Collection folders that ship with the live system. Declaring them is optional. */
  readonly stock: readonly string[];
  /** Layers that an apply may modify. If both are listed, base and overlay stay separate. */
  readonly ownedLayers: readonly Layer[];
  /** Parent folder of the collections on Windows. Used to compute the path length limit. */
  readonly windowsFolder: string;
}

/** Shape of a profile's data file. */
export interface ProfileData {
  readonly name: string;
  readonly uuidDomain?: string;
  readonly types: Readonly<
    Record<
      string,
      {
        readonly class: string;
        readonly secretPaths?: readonly SecretPath[];
        readonly secretPathsAreAll?: boolean;
        readonly document?: { readonly file: string; readonly mostComponents: number };
      }
    >
  >;
  readonly denied: readonly string[];
  readonly tagModule: string;
  readonly tagTypes: readonly string[];
  readonly memberNames: readonly string[];
  readonly ownFiles: readonly string[];
  readonly excludedProviders: readonly string[];
  readonly stock: readonly string[];
  readonly ownedLayers: readonly string[];
  readonly windowsFolder: string;
}

/** Every class, as profiles and manifests write it. */
export const TYPE_CLASSES: readonly TypeClass[] = ["named", "named-no-uuid", "singleton"];
const LAYERS: readonly Layer[] = ["core", "environment"];

/** Builds a profile from its data. Throws DeclaredError `target` for an unknown class or layer. */
export function readProfile(data: ProfileData): Profile {
  const types = Object.entries(data.types).map(([type, rule]): [string, TypeRule] => [
    type,
    {
      class: oneOf(TYPE_CLASSES, rule.class, data.name),
      secretPaths: rule.secretPaths ?? [],
      secretPathsAreAll: rule.secretPathsAreAll ?? false,
      ...(rule.document === undefined ? {} : { document: rule.document }),
    },
  ]);
  return {
    name: data.name,
    ...(data.uuidDomain === undefined ? {} : { uuidDomain: data.uuidDomain }),
    types: new Map(types),
    denied: new Set(data.denied),
    tagModule: data.tagModule,
    tagTypes: data.tagTypes,
    memberNames: new Set(data.memberNames),
    ownFiles: new Set(data.ownFiles),
    excludedProviders: data.excludedProviders,
    stock: data.stock,
    ownedLayers: data.ownedLayers.map((layer) => oneOf(LAYERS, layer, data.name)),
    windowsFolder: data.windowsFolder,
  };
}

function oneOf<Choice extends string>(
  choices: readonly Choice[],
  text: string,
  profile: string,
): Choice {
  const found = choices.find((word) => word === text);
  if (found === undefined) {
    throw new DeclaredError(
      "target",
      `profile ${profile} has "${text}"; expected one of ${choices.join(", ")}`,
    );
  }
  return found;
}

/** True if a `module/type` is a tag type. */
export function isTagType(profile: Profile, type: string): boolean {
  const slash = type.indexOf("/");
  return (
    type.slice(0, slash) === profile.tagModule && profile.tagTypes.includes(type.slice(slash + 1))
  );
}

/** True if the live system stores base and overlay as separate layers. */
export function keepsLayers(profile: Profile): boolean {
  return profile.ownedLayers.length === LAYERS.length;
}
