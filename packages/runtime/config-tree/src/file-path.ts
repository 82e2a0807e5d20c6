/** Maximum length of a path in the live tree, in UTF-8 bytes. */
const PATH_BYTES = 4_096;

/** Returns why a path is invalid for the live tree, or undefined if it is valid. */
export function pathProblem(path: string): string | undefined {
  if (path === "") return "the path is empty";
  if (path.startsWith("/")) return "the path begins with /; paths are relative to their layer";
  if (path.includes("\\") || path.includes("\0")) {
    return "the path contains a backslash or NUL; components are separated by /";
  }
  if (path.split("/").some((part) => part === "" || part === "." || part === "..")) {
    return "the path has an empty, . or .. component";
  }
  const bytes = Buffer.byteLength(path);
  return bytes > PATH_BYTES ? `the path has ${bytes} bytes; the limit is ${PATH_BYTES}` : undefined;
}
