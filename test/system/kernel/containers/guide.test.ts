import { execFile } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { shellEnvironment } from "../../../support/cli/shell-command.ts";
import { askedFiles, commandBlocks } from "../../../support/docs/commands.ts";
import { matchesOutput, parseExamples } from "../../../support/docs/examples.ts";
import { ContainerHost } from "../../../support/kernel/container-host.ts";
import { DockerEngine } from "../../../support/kernel/docker-engine.ts";
import { RouteFleet } from "../../../support/kernel/route-fleet.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { kernelSuite } from "../kernel-suite.ts";

const PAGE = "docs/setup/containers.md";
const COMPOSE = `services:
  web: { image: busybox, command: httpd -f, stop_signal: SIGKILL, ports: ["8080:80"] }
  api: { image: busybox, command: httpd -f, stop_signal: SIGKILL }
  db: { image: busybox, command: httpd -f -p 5432, stop_signal: SIGKILL }
`;
/** Commands that only look. A reader repeats them until the change before them has arrived. */
const LOOKS = /^ringwall (get|flows|explain) | wget /;

kernelSuite("the containers guide", () => {
  it("takes a running stack to an enforced one, and through a route", async () => {
    await using fleet = await RouteFleet.start();
    await using host = await ContainerHost.start(fleet, 1, DockerEngine);
    const visitor = await fleet.net.addHost("visitor", ["10.1.0.99/16"]);
    const folder = join(host.directory, "shop");
    await mkdir(folder);
    await writeFile(join(folder, "compose.yaml"), COMPOSE);
    const onHost = (script: string) => host.engine.sh(`cd ${folder}; ${script}`);
    await onHost("docker compose up -d");
    await fleet.shows("get workloads hv-1", /PENDING/);

    const blocks = new Map(commandBlocks().map(({ name, text }) => [name, text]));
    const shell = { cwd: folder, env: await shellEnvironment(fleet.plane) };
    const files = askedFiles(PAGE);
    async function writeNextFile(): Promise<void> {
      const { name = "", text = "" } = files.shift() ?? {};
      await writeFile(join(folder, name), text);
    }
    async function follow(block: string): Promise<void> {
      const examples = parseExamples(blocks.get(`containers=${block}`) ?? "");
      expect(examples, block).not.toEqual([]);
      for (const { command, output } of examples) {
        const run = async () =>
          command.startsWith("docker")
            ? onHost(command)
            : (await promisify(execFile)("sh", ["-ec", command], shell)).stdout;
        const matches = (said: string) => matchesOutput(said, output);
        const said = LOOKS.test(command)
          ? await eventually(command, () => run().catch(String), matches, DEADLINE_MS)
          : await run();
        expect(matches(said), `${command}\n${said}`).toBe(true);
      }
    }
    const wget = (url: string, seconds: number) =>
      `busybox timeout ${seconds} busybox wget -qO- ${url}`;
    const call = (from: string, url: string, seconds = 20) =>
      onHost(`docker compose exec -T ${from} ${wget(url, seconds)} || echo nothing`);
    const visit = [
      "netns",
      "exec",
      visitor.netns,
      "curl",
      "--noproxy",
      "*",
      "-sm",
      "20",
      "http://10.1.0.11:8080",
    ];
    const work = async () => [
      await runTool("ip", visit),
      await call("web", "http://api"),
      await call("api", "http://db:5432"),
    ];

    // test/release/install/one-server.test.ts runs step 1 under systemd.
    await fleet.ringwall("label hv-1 role=server");
    await host.startFollower();
    await writeNextFile();
    await follow("admit");
    await eventually(
      "the flows are recorded",
      () => work().then(() => fleet.ringwall("flows compose/project=shop")),
      (text) => text.match(/\d\/tcp/g)?.length === 3,
      DEADLINE_MS,
    );
    await follow("suggest");
    await follow("rules");
    await writeNextFile();
    await follow("enforce");
    await follow("look");
    expect(await work()).toEqual(["served\n", "served\n", "served\n"]);
    expect(await call("web", "http://db:5432", 2)).toBe("nothing\n");

    await writeNextFile();
    await writeNextFile();
    await follow("routes");
    // The project's outbounds let api pick itself, which needs hairpin mode on its port.
    const self =
      "kind: Ruleset\nname: self\nscope: compose/service=api\nrules: [{ peers: [{ workloads: compose/service=api }], entries: [tcp/80] }]";
    await fleet.ringwall("apply -f - --wait=90", self);
    const address = /internal:([\d.]+)/.exec(await onHost("cat compose.override.yaml"))?.[1];
    expect(await call("api", `http://${address}`)).toBe("served\n");
    await fleet.shows("get workloads", /4 workloads, 4 synced/);
    await follow("run");
    await fleet.ringwall(
      "apply -f -",
      "{ kind: Containers, name: backup, project: backup, hosts: role=server }",
    );
    await fleet.shows("get workloads backup_hv-1", /SYNCED/);
    expect(files).toEqual([]);
  }, 900_000);
});
