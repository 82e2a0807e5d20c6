import { existsSync } from "node:fs";
import { OperatorError } from "@ringwall/basics";

/** The files that Docker and Podman create in their containers. */
const MARKER_FILES: readonly string[] = ["/.dockerenv", "/run/.containerenv"];

/** Throws OperatorError `usage` outside a container, where `--in-container` would expose the console. */
export function requireContainer(exists: (path: string) => boolean = existsSync): void {
  if (MARKER_FILES.some((path) => exists(path))) return;
  throw new OperatorError("usage", "--in-container works only in a Docker or Podman container", {
    hint: "to reach the console from other machines, see docs/operations/console.md",
  });
}
