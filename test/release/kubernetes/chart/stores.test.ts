/** The chart's check of a volume, against the folders that a real nats-server writes. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort, natsServerBinary } from "@ringwall/testkit";
import { beforeAll, describe, expect, it } from "vitest";
import { renderChart } from "../../../../scripts/kubernetes/helm.ts";
import { at, parseManifests } from "../manifests.ts";

const PROFILES = ["small", "ha"] as const;

const home = mkdtempSync(join(tmpdir(), "ringwall-stores-"));

beforeAll(async () => {
  for (const owner of PROFILES) await writeStore(join(home, owner), owner === "ha");
});

describe.each(PROFILES)("the profile %s", (profile) => {
  const manifests = parseManifests("chart", renderChart("--set", `profile=${profile}`));
  const data = at(manifests.find(({ name }) => name === "nats-config")?.object, "data");

  const checkStore = (owner: string) => {
    const file = join(home, "nats.conf");
    writeFileSync(file, String(at(data, "nats.conf")).replaceAll("/data", join(home, owner)));
    return spawnSync("bash", ["-c", String(at(data, "check-store.sh")), "bash", file], {
      encoding: "utf8",
      env: { ...process.env, NATS_NAME: "nats-0" },
    });
  };

  it.each([
    ["its own", profile],
    ["an empty", "nobody"],
  ])("opens %s store", { tags: "core" }, (_, owner) => {
    const { status, stdout } = checkStore(owner);
    expect(status, stdout).toBe(0);
  });

  it.each(PROFILES.filter((owner) => owner !== profile))(
    "refuses the store of %s",
    { tags: "core" },
    (owner) => {
      const { status, stdout } = checkStore(owner);
      expect(status, stdout).toBe(1);
      expect(stdout).toContain(`profile ${owner}.`);
    },
  );
});

async function writeStore(folder: string, isClustered: boolean): Promise<void> {
  const [port, routes] = [await freePort(), `nats://127.0.0.1:${await freePort()}`];
  const cluster = isClustered
    ? ["--cluster", routes, "--routes", routes, "--cluster_name", "test"]
    : [];
  const args = [
    "-js",
    "-sd",
    folder,
    "-a",
    "127.0.0.1",
    "-p",
    String(port),
    "-n",
    "one",
    ...cluster,
  ];
  const server = spawn(natsServerBinary(), args, { stdio: "ignore" });
  try {
    const exists = (path: string) => existsSync(join(folder, "jetstream", path));
    // A cluster creates its Raft group even without a quorum.
    if (isClustered) await eventually("the Raft group", () => exists("$SYS/_js_/_meta_"));
    else {
      await eventually("the stream", () => {
        const request =
          'CONNECT {}\r\nPUB $JS.API.STREAM.CREATE.KEPT reply 15\r\n{"name":"KEPT"}\r\n';
        connect(port, "127.0.0.1")
          .on("error", () => {})
          .resume()
          .write(request);
        return exists("$G/streams/KEPT");
      });
    }
  } finally {
    server.kill();
    await once(server, "exit");
  }
}
