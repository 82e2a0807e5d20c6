export { compareBytes, sortBytes as sortPaths } from "@ringwall/byte-order";

/** Returns why a string is not a valid relative path, or undefined if it is valid. */
export function relPathProblem(path: string): string | undefined {
  if (path === "") return "the path is empty";
  if (path.startsWith("/")) return "the path begins with /";
  if (path.includes("\\")) return "the path contains a backslash; components are separated by /";
  if (path.includes("\0")) return "the path contains a NUL character";
  if (!path.isWellFormed()) return "the path is not UTF-8";
  for (const part of path.split("/")) {
    if (part === "" || part === "." || part === "..") return `the path has the component "${part}"`;
  }
  return undefined;
}

/** True if a text is an acceptable relative path: `/`-separated, without empty, `.` or `..`. */
export function isRelPath(path: string): boolean {
  return relPathProblem(path) === undefined;
}

/** The path without its last component; empty for a path of one component. */
export function parentOf(path: string): string {
  const slash = path.lastIndexOf("/");
  return slash < 0 ? "" : path.slice(0, slash);
}

/** The last component of a path. */
export function lastOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

/** Returns the first of `folders` that contains `path`. */
export function folderAbove(path: string, folders: readonly string[]): string | undefined {
  return folders.find((folder) => path.startsWith(`${folder}/`));
}
