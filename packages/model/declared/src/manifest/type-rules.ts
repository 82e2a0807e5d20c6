import { failure, type Result, success } from "@ringwall/basics";
import { isMapping, unknownKeyMessage, unknownKeys } from "@ringwall/text-formats";
import type { Profile, SecretPath, TypeRule } from "../profile/profile.ts";
import { TYPE_CLASSES } from "../profile/profile.ts";
import type { FieldReader } from "./strict-yaml.ts";

const CLASSES = TYPE_CLASSES.join(", ");
const RULE_KEYS = ["class", "secret_places"];

/** Validates `type_rules`: rules for types that the profile does not know, by `module/type`. */
export function typeRules(
  problem: (type: string) => string | undefined,
): FieldReader<ReadonlyMap<string, TypeRule>> {
  return (value) => {
    if (!isMapping(value)) return failure("must be a mapping of module/type to its rule");
    const rules = new Map<string, TypeRule>();
    for (const [type, rule] of Object.entries(value)) {
      const wrong = problem(type);
      if (wrong !== undefined) return failure(wrong);
      const read = readRule(rule);
      if (!read.ok) return failure(`${type}: ${read.reason}`);
      rules.set(type, read.value);
    }
    return success(rules);
  };
}

function readRule(value: unknown): Result<TypeRule> {
  if (!isMapping(value)) return failure(`must have a class: ${CLASSES}`);
  const [unknown] = unknownKeys(value, RULE_KEYS);
  if (unknown !== undefined) return failure(unknownKeyMessage(unknown, RULE_KEYS));
  const found = TYPE_CLASSES.find((each) => each === value.class);
  if (found === undefined) return failure(`class must be one of ${CLASSES}`);
  const places = value.secret_places ?? [];
  if (!Array.isArray(places) || !places.every(isSecretPath)) {
    return failure(
      "secret_places must be a list of { file: config.json, keys: [settings, token] }",
    );
  }
  const secretPaths = places.map(({ file, keys }) => ({ file, keys }));
  return success({ class: found, secretPaths, secretPathsAreAll: false });
}

function isSecretPath(value: unknown): value is SecretPath {
  if (!isMapping(value) || Object.keys(value).length !== 2) return false;
  const { file, keys } = value;
  const isName = (each: unknown) => typeof each === "string" && each !== "";
  return isName(file) && Array.isArray(keys) && keys.length > 0 && keys.every(isName);
}

/**
 * Merges a manifest's type rules into a profile. If the profile already knows a type, its rule wins
 * and only the manifest's secret paths are added, so a newer profile cannot break an older
 * manifest.
 */
export function withTypeRules(
  profile: Profile,
  { typeRules: rules }: { readonly typeRules: ReadonlyMap<string, TypeRule> },
): Profile {
  if (rules.size === 0) return profile;
  const types = new Map(profile.types);
  for (const [type, rule] of rules) {
    const known = profile.types.get(type);
    const secretPaths = [...(known?.secretPaths ?? []), ...rule.secretPaths];
    types.set(type, { ...(known ?? rule), secretPaths });
  }
  return { ...profile, types };
}
