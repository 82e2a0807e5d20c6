import { messageOf, systemCode } from "@ringwall/basics";
import { DeclaredError } from "../errors.ts";

/** Turns a system error into a DeclaredError `transport` that names the file. */
export function transportError(path: string, error: unknown): DeclaredError {
  if (error instanceof DeclaredError) return error;
  const code = systemCode(error);
  const known: Readonly<Record<string, string>> = {
    EACCES: "permission denied",
    EPERM: "permission denied",
    ELOOP: "is a symbolic link, which is not followed; replace it with the file",
    ENOENT: "was removed while it was being read",
    ENOSPC: "no space left",
    EXDEV: "is on another file system",
    ENOTDIR: "a component of the path is not a folder",
    EISDIR: "is a folder",
    EROFS: "the file system is read-only",
  };
  const reason = code === undefined ? undefined : (known[code] ?? code);
  const message = messageOf(error);
  return new DeclaredError("transport", `${path}: ${reason ?? message}`);
}

/**
 * Converts a failed write to a DeclaredError `transport`. ENOENT gets its own message, because
 * creating a folder on a read-only file system also fails with that code.
 */
export function writeError(path: string, error: unknown): DeclaredError {
  if (systemCode(error) !== "ENOENT") return transportError(path, error);
  const why = "its parent folder is missing, or the file system is read-only";
  return new DeclaredError("transport", `${path}: can't be written: ${why}`);
}
