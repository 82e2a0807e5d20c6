import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { WorkloadPolicy } from "@ringwall/wire";
import { decodePolicyFile } from "../../../../packages/host/agent/src/store/policy-file.ts";

/** Reads each host's stored policy with its version. An upgrade may raise the epoch beside it. */
export function readHostPolicies(stateDir: string, except = ""): WorkloadPolicy[] {
  const files = globSync(join(stateDir, "agents", "*", "policy")).sort();
  if (files.length === 0) throw new Error("no agent has stored a policy");
  return files.flatMap((file) => {
    const read = decodePolicyFile(readFileSync(file));
    if (!read.ok) throw new Error(`${file}: ${read.reason}`);
    return read.record.workload === except ? [] : [read.record.policy];
  });
}
