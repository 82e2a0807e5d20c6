import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fromJsonString } from "@bufbuild/protobuf";
import { deferred } from "@ringwall/basics";
import { eventually } from "@ringwall/testkit";
import { type ContainerList, ContainerListSchema } from "@ringwall/wire";
import { afterEach, beforeEach, expect, test } from "vitest";
import { follow } from "./follow.ts";

/** An engine whose answers a test can delay. Each container is a name and an address. */
class FakeEngine {
  readonly containers = new Map<string, string>();
  readonly requests: string[] = [];
  /** Awaited after a listing's containers have been read, and before its last answer. */
  beforeNetworks: () => Promise<void> | void = () => undefined;
  #events: ServerResponse | undefined;
  readonly #server = createServer(async ({ url = "" }, response) => {
    this.requests.push(url);
    response.setHeader("Api-Version", "1.47");
    if (url.startsWith("/events")) {
      this.#events = response;
      return response.flushHeaders();
    }
    if (url === "/networks") await this.beforeNetworks();
    response.end(JSON.stringify(this.#answer(url)));
  });

  async listen(socket: string): Promise<this> {
    await once(this.#server.listen(socket), "listening");
    return this;
  }

  emit(Action: string, ID: string): void {
    this.#events?.write(`${JSON.stringify({ Action, Actor: { ID } })}\n`);
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  #answer(url: string): unknown {
    if (url === "/networks") return [{ Id: "n", Name: "shop", Driver: "bridge" }];
    if (url === "/containers/json?all=true") {
      return [...this.containers.keys()].map((Id) => ({ Id, State: "running" }));
    }
    const Id = url.split("/")[2] ?? "";
    const NetworkSettings = { Networks: { shop: { IPAddress: this.containers.get(Id) } } };
    const State = { Status: "running" };
    return { Id, Name: Id, Image: "", State, Config: {}, HostConfig: {}, NetworkSettings };
  }
}

let folder: string;
let stop: AbortController;
let running: Promise<void>;
const engines: FakeEngine[] = [];
const listPath = () => join(folder, "list/containers.json");

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "follower-"));
  stop = new AbortController();
});

afterEach(async () => {
  stop.abort();
  await running.catch(() => undefined);
  for (const engine of engines.splice(0)) engine.close();
  rmSync(folder, { recursive: true });
});

async function startEngine(name: string, containers: Record<string, string>): Promise<FakeEngine> {
  const engine = new FakeEngine();
  for (const [id, address] of Object.entries(containers)) engine.containers.set(id, address);
  engines.push(engine);
  return engine.listen(join(folder, name));
}

function start(names: string[], needsAll = false, path = listPath()): void {
  const sockets = names.map((name) => join(folder, name));
  running = follow({ sockets, needsAll, listPath: path }, () => undefined, stop.signal);
}

function read(): ContainerList | undefined {
  if (!existsSync(listPath())) return undefined;
  return fromJsonString(ContainerListSchema, readFileSync(listPath(), "utf8"));
}

/** Waits for a list with these containers, and with this text in its problem or without a problem. */
async function expectList(containers: string, problem?: string): Promise<void> {
  const text = (list?: ContainerList) =>
    list?.containers.map(({ title, addresses }) => `${title}=${addresses}`).join(" ");
  await eventually(`the list has ${containers}`, read, (list) => {
    const isAsExpected = problem ? list?.problem.includes(problem) : list?.problem === "";
    return isAsExpected === true && text(list) === containers;
  });
}

test("merges two engines into a file that all users can read, and removes it at the end", async () => {
  await startEngine("one", { web: "10.0.0.2" });
  await startEngine("two", { db: "10.0.1.2" });
  symlinkSync("one", join(folder, "link"));
  start(["one", "two", "link", "absent"]);
  await expectList("web=10.0.0.2 db=10.0.1.2");
  expect(statSync(listPath()).mode & 0o777).toBe(0o644);
  stop.abort();
  await running;
  expect(read()).toBeUndefined();
});

test("a listing that an event has overtaken is written only as a problem", async () => {
  const engine = await startEngine("one", { web: "10.0.0.2" });
  start(["one"]);
  await expectList("web=10.0.0.2");
  const release = deferred<void>();
  const seen: (ContainerList | undefined)[] = [];
  engine.beforeNetworks = async () => {
    engine.containers.set("web", "10.0.0.4");
    engine.emit("start", "web");
    await expectList("web=10.0.0.2", "slow");
    engine.beforeNetworks = () => {
      seen.push(read());
      return release.promise;
    };
  };
  engine.containers.set("web", "10.0.0.3");
  engine.emit("start", "web");
  await eventually("the next listing has begun", () => seen.length, Boolean);
  expect(seen[0]?.problem).toContain("slow");
  release.resolve();
  await expectList("web=10.0.0.4");
});

test("keeps the last list while the engine is away, and lists everything when it is back", async () => {
  const engine = await startEngine("one", { web: "10.0.0.2" });
  start(["one"]);
  await expectList("web=10.0.0.2");
  engine.close();
  await expectList("web=10.0.0.2", "the engine is not running");
  await startEngine("one", { web: "10.0.0.3", db: "10.0.0.2" });
  await expectList("db=10.0.0.2 web=10.0.0.3");
});

test("inspects only the containers that changed, and ignores health checks", async () => {
  const engine = await startEngine("one", { web: "10.0.0.2" });
  start(["one"]);
  await expectList("web=10.0.0.2");
  engine.containers.set("db", "10.0.0.3");
  engine.emit("exec_start: /bin/check", "web");
  engine.emit("start", "db");
  await expectList("db=10.0.0.3 web=10.0.0.2");
  expect(engine.requests.filter((url) => url === "/containers/web/json")).toHaveLength(1);
});

test("reports that no engine runs, and follows one that starts later", async () => {
  start(["one", "two"]);
  await expectList("", "no engine listens");
  await startEngine("two", { db: "10.0.0.2" });
  await expectList("db=10.0.0.2");
});

test("reports a missing socket that the settings name", async () => {
  await startEngine("one", { web: "10.0.0.2" });
  start(["one", "two"], true);
  await expectList("web=10.0.0.2", "two: no such socket");
});

test("fails if it cannot write the list", async () => {
  await startEngine("one", {});
  start(["one"], false, join(folder, "one/containers.json"));
  await expect(running).rejects.toThrow("cannot write");
});
