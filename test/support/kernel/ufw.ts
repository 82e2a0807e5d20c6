import { join } from "node:path";
import { runTool } from "@ringwall/devenv";
import type { ContainerHost } from "./container-host.ts";

/** Runs a script on a lab's host, in which `ufw` has a copy of its files and cannot change the machine's. */
export function withUfw(
  { host, directory }: Pick<ContainerHost, "host" | "directory">,
  script: string,
): Promise<string> {
  const copy = join(directory, "ufw");
  const isolated = `[ -d ${copy} ] || { mkdir ${copy}; cp -r /etc/ufw /etc/default ${copy}; }
    mount --bind ${copy}/ufw /etc/ufw; mount --bind ${copy}/default /etc/default; mount -t tmpfs tmpfs /run
    ${script}`;
  // `ip netns exec` gives the script mounts of its own.
  return runTool("ip", ["netns", "exec", host.netns, "sh", "-ec", isolated]);
}
