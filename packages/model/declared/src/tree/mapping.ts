import { isTagType, type Profile } from "../profile/profile.ts";
import { isRelPath } from "./path.ts";

/** The layer and collection path that a repo file maps to. */
export interface RepoLocation {
  /** Environment of an overlay; absent in the base. */
  readonly environment?: string;
  /** Path within a collection on the live system. */
  readonly path: string;
  /** True if a tag type's file is under `resources/` instead of `tags/`. */
  readonly misplaced: boolean;
}

const OVERLAY = /^modes\/([^/]+)\/(.+)$/s;
const RESOURCE = /^resources\/([^/]+\/[^/]+)\/(.+)$/s;
const TAG = /^tags\/([^/]+)\/([^/]+)\/(.+)$/s;

/** Reads a path below `gateways/<gateway>/`; undefined if it fits no pattern. */
export function parseRepoPath(profile: Profile, path: string): RepoLocation | undefined {
  if (!isRelPath(path)) return undefined;
  const overlay = OVERLAY.exec(path);
  const [, environment, inside = path] = overlay ?? [];
  const resource = RESOURCE.exec(inside);
  const mode = environment === undefined ? {} : { environment };
  if (resource !== null) {
    const [, type = "", rest = ""] = resource;
    return { ...mode, path: `${type}/${rest}`, misplaced: isTagType(profile, type) };
  }
  const [, provider = "", tagType = "", rest = ""] = TAG.exec(inside) ?? [];
  if (!profile.tagTypes.includes(tagType)) return undefined;
  return { ...mode, path: `${profile.tagModule}/${tagType}/${provider}/${rest}`, misplaced: false };
}

/** Maps a base or overlay path to its collection path. Undefined if it matches no pattern. */
export function collectionPath(profile: Profile, path: string): string | undefined {
  return parseRepoPath(profile, path)?.path;
}

/** Exact inverse of `collectionPath` for the base; undefined where a path has no type. */
export function repoPath(profile: Profile, path: string): string | undefined {
  const [module, type, name, ...rest] = path.split("/");
  if (module === undefined || type === undefined || name === undefined) return undefined;
  if (isTagType(profile, `${module}/${type}`) && rest.length > 0) {
    return `tags/${name}/${type}/${rest.join("/")}`;
  }
  return `resources/${path}`;
}

/** `module/type` of a collection path; undefined if it has fewer than three components. */
export function typeOf(path: string): string | undefined {
  const first = path.indexOf("/");
  const second = first < 0 ? -1 : path.indexOf("/", first + 1);
  return second < 0 ? undefined : path.slice(0, second);
}

/** Third component of a collection path, if there is a fourth: a resource's name or a provider. */
export function nameOf(path: string): string | undefined {
  const [, , name, rest] = path.split("/", 4);
  return rest === undefined ? undefined : name;
}
