import { readJsonFile } from "../json/json-format.ts";
import { member, stringOf } from "../json/json-value.ts";
import type { TypeClass } from "../profile/profile.ts";
import type { Content } from "../tree/content.ts";
import type { LiveTrees } from "../tree/tree.ts";

/** Infers a type's class from the layout of its live files. */
export function inferTypeClass(type: string, { core, environment }: LiveTrees): TypeClass {
  const resources = [...core, ...environment].filter(
    ([path]) => path.startsWith(`${type}/`) && path.endsWith("/resource.json"),
  );
  if (resources.some(([path]) => path === `${type}/resource.json`)) return "singleton";
  const haveUuid = resources.length > 0 && resources.every(([, content]) => hasUuid(content));
  return haveUuid ? "named" : "named-no-uuid";
}

function hasUuid(content: Content): boolean {
  const read = readJsonFile(content);
  if (!read.ok) return false;
  return stringOf(member(member(read.value.value, "attributes"), "uuid")) !== undefined;
}
