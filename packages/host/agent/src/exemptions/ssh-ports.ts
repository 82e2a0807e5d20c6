/**
 * Finds the ports of the host's SSH server, without privileges. Only root's sockets count, and only by
 * what root alone controls: systemd's cgroups and sshd's configuration. A program's name proves nothing.
 */
import { statSync } from "node:fs";
import { connect } from "node:net";
import { readConfiguredPorts } from "./sshd-config.ts";
import type { TcpListener } from "./tcp-listeners.ts";

const SSHD_CONFIG = "/etc/ssh/sshd_config";

/** Where cgroup v2 is mounted, alone or beside v1. The chart mounts the node's under /node. */
const CGROUP_ROOTS = ["/sys/fs/cgroup", "/node/cgroup"].flatMap((root) => [
  root,
  `${root}/unified`,
]);

const GREETING_MS = 1000;
const GREETING_TRIES = 3;
const WILDCARDS: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "::": "::1" };

/** Returns a function that finds the ports of sshd among all listeners. */
export function createSshPortReader(): (all: readonly TcpListener[]) => Promise<number[]> {
  /** By socket inode, so that sshd logs one such call for each socket. */
  let greetings = new Map<number, { isSshd: boolean | undefined; tries: number }>();
  return async (all) => {
    const listeners = all.filter(({ uid, address }) => uid === 0 && !isLoopback(address));
    if (listeners.length === 0) return [];
    const configured = readConfiguredPorts(SSHD_CONFIG);
    const isConfigured = ({ port }: TcpListener) => configured.includes(port);
    const inService = ofUnit(listeners, "service");
    // Without pam_systemd, what root starts in a session stays in sshd's cgroup.
    const doubted = inService.filter((each) => !isConfigured(each));
    const asked = doubted.map(async (listener) => {
      const { isSshd, tries = 0 } = greetings.get(listener.inode) ?? {};
      const isSettled = isSshd !== undefined || tries >= GREETING_TRIES;
      const result = isSettled
        ? { isSshd, tries }
        : { isSshd: await greets(listener), tries: tries + 1 };
      return [listener.inode, result] as const;
    });
    greetings = new Map(await Promise.all(asked));
    const found = [
      ...ofUnit(listeners, "socket"),
      ...inService.filter((each) => isConfigured(each) || greetings.get(each.inode)?.isSshd),
    ];
    const ports = (found.length > 0 ? found : listeners.filter(isConfigured)).map(
      ({ port }) => port,
    );
    return [...new Set(ports)].sort((a, b) => a - b);
  };
}

/** True for a canonical address that only this host can reach. */
export function isLoopback(address: string): boolean {
  return address.startsWith("127.") || address === "::1";
}

/** Returns the listeners that systemd's unit for sshd has made. */
function ofUnit(listeners: readonly TcpListener[], type: "service" | "socket"): TcpListener[] {
  const cgroups = CGROUP_ROOTS.flatMap((root) =>
    ["ssh", "sshd"].flatMap((name) => inodeOf(`${root}/system.slice/${name}.${type}`)),
  );
  return listeners.filter(({ cgroup }) => cgroup !== undefined && cgroups.includes(cgroup));
}

function inodeOf(path: string): bigint[] {
  try {
    return [statSync(path, { bigint: true }).ino];
  } catch {
    // The unit does not run.
    return [];
  }
}

/** True if a listener begins with SSH's identification (RFC 4253 §4.2). Undefined if it has sent nothing in time. */
function greets({ address, port }: TcpListener): Promise<boolean | undefined> {
  const { promise, resolve } = Promise.withResolvers<boolean | undefined>();
  const socket = connect({ host: WILDCARDS[address] ?? address, port, timeout: GREETING_MS });
  socket.once("data", (data) => resolve(data.toString("latin1").startsWith("SSH-")));
  for (const event of ["timeout", "error", "close"]) socket.on(event, () => resolve(undefined));
  return promise.finally(() => socket.destroy());
}
