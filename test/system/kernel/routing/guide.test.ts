import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { inNetns } from "@ringwall/devenv";
import { expect, it, onTestFinished } from "vitest";
import { shellEnvironment } from "../../../support/cli/shell-command.ts";
import { askedFiles, commandBlocks } from "../../../support/docs/commands.ts";
import { matchesOutput, parseExamples } from "../../../support/docs/examples.ts";
import {
  API,
  apiCall,
  deviations,
  RINGWALL,
  RouteFleet,
} from "../../../support/kernel/route-fleet.ts";
import type { RouteHost } from "../../../support/kernel/route-host.ts";
import { kernelSuite } from "../kernel-suite.ts";

const PAGE = "docs/policies/routes.md";
const CALLS = 600;
const HOSTS = { "api-1": ["v1", 8080], "api-2": ["v2", 9090], "api-3": ["v2", 9090] } as const;

/** The reader's HTTP server. It stands for the guide's `UNIT`. */
class ApiServer {
  readonly #command: readonly string[];
  #child: ChildProcess | undefined;

  constructor({ host, name }: RouteHost, version: string, port: number) {
    const script = `http.createServer((_, response) => response.end("${version} on ${name}\\n"))
      .listen(${port}, () => console.log("ready"))`;
    this.#command = inNetns(host.netns, [process.execPath, "--eval", script]);
  }

  async control(verb: string): Promise<void> {
    if (verb !== "start" && this.#child?.kill()) await once(this.#child, "close");
    if (verb === "stop") return;
    const child = spawn("ip", this.#command.slice(1));
    this.#child = child;
    await once(child.stdout, "data");
  }
}

/** Makes calls by name with curl, and counts the hosts that answer. */
async function curl(web: RouteHost, calls: number): Promise<Record<string, number>> {
  const urls = `'http://api.shop.ringwall.internal/[1-${calls}]'`;
  const text = await web.sh(`curl -sS -m 20 -H 'Connection: close' ${urls} 2>&1 || :`);
  const counts: Record<string, number> = {};
  for (const line of text.trim().split("\n")) {
    const answer = line.replace(/^v\d on /, "");
    counts[answer] = (counts[answer] ?? 0) + 1;
  }
  return counts;
}

kernelSuite("the routes guide", () => {
  it("takes a canary from 1 % to 100 %, through a crash and a drain", async () => {
    const fleet = await RouteFleet.start();
    onTestFinished(() => fleet[Symbol.asyncDispose]());
    const files = askedFiles(PAGE);
    for (const { name, text } of files) await writeFile(fleet.file(name), text);
    const web = await fleet.add("web-1", { service: "shop/web" });
    const servers = new Map<string, ApiServer>();
    for (const [name, [version, port]] of Object.entries(HOSTS)) {
      const text = (files[0]?.text ?? "").replaceAll("8080", `${port}`).replace("v1", version);
      const pairs = Array.from(text.matchAll(/^(.*)="(.*)"$/gm), ([, key, value]) => [key, value]);
      const host = await fleet.add(name, { service: API, annotations: Object.fromEntries(pairs) });
      servers.set(name, new ApiServer(host, version, port));
      await servers.get(name)?.control("start");
    }
    await fleet.shows("get endpoints", /(healthy.*){4}/s);
    const shell = { cwd: fleet.plane.directory, env: await shellEnvironment(fleet.plane) };

    async function run(place: string, command: string): Promise<string> {
      const [, verb] = /^systemctl (\w+) UNIT$/.exec(command) ?? [];
      if (verb !== undefined) {
        await servers.get(place)?.control(verb);
        if (verb !== "restart")
          await fleet.untilHealth({ [place]: verb === "stop" ? "failing" : "healthy" });
        return "";
      }
      const host = fleet.hosts.find(({ name }) => name === place);
      if (host !== undefined) return host.sh(command.replace(/^ringwall/, RINGWALL));
      return (await promisify(execFile)("sh", ["-ec", command], shell)).stdout;
    }

    const seen: string[] = [];
    for (const { name, text } of commandBlocks().filter((each) =>
      each.name.startsWith("routes="),
    )) {
      const isDrain = text.includes("agent drain");
      let isDone = false;
      const steady = (async () => {
        const answers = new Set<string>();
        while (isDrain && !isDone) for (const each in await curl(web, 20)) answers.add(each);
        return [...answers].sort();
      })();
      try {
        for (const { command, output } of parseExamples(text)) {
          const said = await run(name.slice("routes=".length), command);
          expect(matchesOutput(said, `${output}…`), `${command}\n${said}`).toBe(true);
          if (isDrain || !/apply -f \S+$|systemctl/.test(command)) continue;
          const shares = await fleet.explained(web, apiCall(80));
          expect(deviations(await curl(web, CALLS), shares), command).toEqual([]);
          seen.push(
            Object.entries(shares)
              .map(([id, share]) => `${id} ${share}`)
              .join(),
          );
        }
      } finally {
        isDone = true;
      }
      expect(await steady).toEqual(isDrain ? ["api-2", "api-3"] : []);
    }
    expect(seen).toEqual([
      "api-1 1",
      "api-1 0.99,api-2 0.005,api-3 0.005",
      "api-1 0.5,api-2 0.25,api-3 0.25",
      "api-2 0.5,api-3 0.5",
      "api-3 1",
      "api-2 0.5,api-3 0.5",
    ]);
  }, 600_000);
});
