import { realpathSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { INSTALLATION_ROOT } from "@ringwall/installation";

/** Directories that ProtectHome= and PrivateTmp= hide from a service. */
const HIDDEN = /^\/(?:home|root|run\/user|tmp|var\/tmp)\//;
const OTHERS_READ = 0o004;
const OTHERS_EXECUTE = 0o001;

/** How a sandboxed service runs the control plane. */
export interface ServiceProgram {
  readonly node: string;
  readonly script: string;
  /** Paths that must be mounted into the sandbox, because it hides their parent directories. */
  readonly mounts: readonly string[];
}

/** Returns whether a sandboxed, unprivileged service can read `file` at its own path. */
export function isVisibleToServices(file: string): boolean {
  return !HIDDEN.test(file) && findPrivatePath(file, "/") === undefined;
}

/** Resolves Node and the script for a service. Throws OperatorError `refused` if it cannot read them. */
export function serviceProgram(nodePath: string, scriptPath: string): ServiceProgram {
  const node = realpathSync(nodePath);
  const script = realpathSync(scriptPath);
  const mounts = [...mountsFor(node, node), ...mountsFor(script, realpathSync(INSTALLATION_ROOT))];
  return { node, script, mounts };
}

function mountsFor(file: string, tree: string): string[] {
  const isHidden = HIDDEN.test(file);
  const blocked = findPrivatePath(file, isHidden ? tree : "/");
  if (blocked !== undefined) {
    throw new OperatorError("refused", `an unprivileged service cannot read ${blocked}`, {
      hint: "allow access with `chmod o+rX`, or install Ringwall and Node system-wide",
    });
  }
  return isHidden ? [tree] : [];
}

/** Returns the first path from `file` up to `top` that other users cannot access. */
function findPrivatePath(file: string, top: string): string | undefined {
  for (let path = file; ; path = dirname(path)) {
    const needed = path === file ? OTHERS_READ : OTHERS_EXECUTE;
    if ((statSync(path).mode & needed) === 0) return path;
    if (path === top) return undefined;
  }
}
