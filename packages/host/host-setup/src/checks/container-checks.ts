import { readFileSync, statSync } from "node:fs";
import { fromJsonString } from "@bufbuild/protobuf";
import { count, messageOf, systemCode } from "@ringwall/basics";
import { findContainerProcesses, readSettings } from "@ringwall/container-follower";
import { type ContainerList, ContainerListSchema } from "@ringwall/wire";
import { CONTAINER_LIST_INTERVAL_MS } from "@ringwall/wire/node";
import { agentSetting, type Variables } from "../agent-settings.ts";
import { type Check, fail, listed, ok, warn } from "./check.ts";

const SUBJECT = "container list";
const OLD_MS = 2 * CONTAINER_LIST_INTERVAL_MS;
const SEE_LOG = "run `journalctl -u ringwall-containers`";

/** Checks that the follower keeps a current list for each engine that runs on this host. */
export function containerChecks(
  environment: Variables,
  engines: readonly string[] = findContainerProcesses().engines,
): Check[] {
  const name = "RINGWALL_CONTAINER_LIST";
  const { listPath } = readSettings({ [name]: agentSetting(environment, name) });
  try {
    const ageMs = Date.now() - statSync(listPath).mtimeMs;
    const text = readFileSync(listPath, "utf8");
    return [
      listCheck(
        fromJsonString(ContainerListSchema, text, { ignoreUnknownFields: true }),
        ageMs,
        engines,
      ),
    ];
  } catch (error) {
    if (systemCode(error) !== "ENOENT") {
      return [fail(SUBJECT, `${listPath} cannot be read: ${messageOf(error)}`, SEE_LOG)];
    }
    if (engines.length === 0) return [];
    const found = `nothing follows ${engines.join(" or ")}, so containers are not protected by label`;
    return [warn(SUBJECT, found, "run `systemctl enable --now ringwall-containers`")];
  }
}

function listCheck(list: ContainerList, ageMs: number, engines: readonly string[]): Check {
  if (ageMs > OLD_MS) {
    const found = `the follower last wrote it ${Math.round(ageMs / 1_000)} s ago`;
    return fail(SUBJECT, found, "run `systemctl restart ringwall-containers`");
  }
  if (list.problem !== "") {
    const todo =
      "start the engine, or name only the other one in RINGWALL_CONTAINER_SOCKETS and restart ringwall-containers";
    return fail(SUBJECT, `may be out of date: ${list.problem}`, todo);
  }
  // A list that covers Podman has its default network.
  if (engines.includes("Podman") && !list.networks.some(({ title }) => title === "podman")) {
    const todo = "run `systemctl enable --now podman.socket`";
    return warn(SUBJECT, "Podman runs containers, but the follower cannot reach it", todo);
  }
  const titles = list.containers.map(({ title }) => title);
  return ok(
    SUBJECT,
    `${count(titles.length, "running container")}${titles.length > 0 ? `: ${listed(titles)}` : ""}`,
  );
}
