import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fromJsonString } from "@bufbuild/protobuf";
import { eventually } from "@ringwall/testkit";
import { type ContainerList, ContainerListSchema } from "@ringwall/wire";
import { afterEach, beforeEach, expect, test } from "vitest";
import { follow } from "./follow.ts";

/** An engine whose answers a test can delay. Each container is a name and an address. */
class FakeEngine {
  readonly containers = new Map<string, string>();
  readonly requests: string[] = [];
  /** Further parts of each container's details. */
  readonly details = new Map<string, object>();
  /** Further answers, by path. Undefined is "not found". */
  readonly answers = new Map<string, unknown>();
  readonly failsOnce = new Set<string>();
  readonly headers = new Map([["Api-Version", "1.47"]]);
  /** Awaited after an answer has been made, and before it is sent. */
  beforeSending: (url: string) => Promise<void> | void = () => undefined;
  #events: ServerResponse | undefined;
  readonly #server = createServer(async ({ url = "" }, response) => {
    this.requests.push(url);
    response.setHeaders(this.headers);
    if (url.startsWith("/events")) {
      this.#events = response;
      return response.flushHeaders();
    }
    const answer = this.#answer(url);
    await this.beforeSending(url);
    if (this.failsOnce.delete(url)) return response.writeHead(500).end();
    response.writeHead(answer === undefined ? 404 : 200).end(JSON.stringify(answer));
  });

  async listen(socket: string): Promise<this> {
    await once(this.#server.listen(socket), "listening");
    return this;
  }

  emit(Action: string, ID: string): void {
    this.#events?.write(`${JSON.stringify({ Action, Actor: { ID } })}\n`);
  }

  run(id: string, address: string): void {
    this.containers.set(id, address);
    this.emit("start", id);
  }

  end(id: string): void {
    this.containers.delete(id);
    this.emit("die", id);
  }

  /** Holds back the answers about a container. Resolves once one is held, to a function that sends them. */
  async hold(id: string, cause: () => void): Promise<() => void> {
    const [asked, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    this.beforeSending = (url) => {
      if (url !== `/containers/${id}/json`) return;
      asked.resolve();
      return released.promise;
    };
    cause();
    await asked.promise;
    return released.resolve;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  #answer(url: string): unknown {
    const [path = ""] = url.split("?");
    if (this.answers.has(path) || path.startsWith("/images")) return this.answers.get(path);
    if (url === "/networks") return [{ Id: "n", Name: "shop", Driver: "bridge" }];
    if (url === "/containers/json?all=true") {
      return [...this.containers.keys()].map((Id) => ({ ...this.#describe(Id), State: "running" }));
    }
    const id = url.split("/")[2] ?? "";
    return this.containers.has(id) ? this.#describe(id) : undefined;
  }

  #describe(Id: string): object {
    const NetworkSettings = { Networks: { shop: { IPAddress: this.containers.get(Id) } } };
    const State = { Status: "running" };
    const usual = { Id, Name: Id, Image: "", State, Config: {}, HostConfig: {}, NetworkSettings };
    return { ...usual, ...this.details.get(Id) };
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
  const stateDirectory = join(folder, "state");
  running = follow(
    { sockets, needsAll, listPath: path, stateDirectory },
    () => undefined,
    stop.signal,
  );
}

function read(): ContainerList | undefined {
  if (!existsSync(listPath())) return undefined;
  return fromJsonString(ContainerListSchema, readFileSync(listPath(), "utf8"));
}

/** Waits for a list with these containers, and with this text in its problem or without a problem. */
async function expectList(containers: string, problem?: string): Promise<void> {
  const text = (list?: ContainerList) =>
    list?.containers.map(({ title, addresses }) => `${title}=${addresses}`).join(" ");
  await eventually(
    `the list has ${containers}`,
    read,
    (list) => {
      const isAsExpected = problem ? list?.problem.includes(problem) : list?.problem === "";
      return isAsExpected === true && text(list) === containers;
    },
    20_000,
  );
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

test("stays current while every answer is overtaken by an event", async () => {
  const engine = await startEngine("one", { busy: "10.0.0.2" });
  start(["one"]);
  await expectList("busy=10.0.0.2");
  engine.beforeSending = () => engine.emit("update", "busy");
  engine.run("job", "10.0.0.3");
  await expectList("busy=10.0.0.2 job=10.0.0.3");
});

test("a container that does not answer holds up no other, and the list says that it is late", async () => {
  const engine = await startEngine("one", { old: "10.0.0.2" });
  start(["one"]);
  await expectList("old=10.0.0.2");
  const release = await engine.hold("stuck", () => engine.run("stuck", "10.0.0.9"));
  await expectList("old=10.0.0.2", "slow");
  engine.end("old");
  engine.run("new", "10.0.0.2");
  await expectList("new=10.0.0.2", "slow");
  expect(read()?.isLate).toBe(true);
  release();
  await expectList("new=10.0.0.2 stuck=10.0.0.9");
}, 60_000);

test("takes a container's address away at its end, before the engine answers", async () => {
  const engine = await startEngine("one", { job: "10.0.0.2" });
  start(["one"]);
  await expectList("job=10.0.0.2");
  await engine.hold("job", () => engine.end("job"));
  await eventually("the job is gone", read, (list) => list?.containers.length === 0);
});

test("lists an answer that the container's end has overtaken only as history", async () => {
  const engine = await startEngine("one", {});
  start(["one"]);
  await expectList("");
  const release = await engine.hold("job", () => engine.run("job", "10.0.0.2"));
  engine.end("job");
  engine.run("heir", "10.0.0.2");
  await expectList("heir=10.0.0.2");
  await engine.hold("job", release);
  const list = await eventually("the job has ended", read, (each) => each?.ended.length === 1);
  expect(list?.ended).toMatchObject([{ title: "job", addresses: ["10.0.0.2"] }]);
  expect(list?.containers).toMatchObject([{ title: "heir" }]);
});

test.each(["stopped", "exited"])(
  "learns the address of a job that Podman calls %s before its cleanup",
  async (Status) => {
    const engine = await startEngine("one", {});
    start(["one"]);
    await expectList("");
    engine.details.set("job", { State: { Status } });
    engine.run("job", "10.0.0.2");
    const list = await eventually("the job has ended", read, (each) => each?.ended.length === 1);
    expect(list).toMatchObject({ containers: [], ended: [{ addresses: ["10.0.0.2"] }] });
  },
);

test("stays connected when the engine fails for a container that is being removed", async () => {
  const engine = await startEngine("one", { job: "10.0.0.2" });
  start(["one"]);
  await expectList("job=10.0.0.2");
  engine.failsOnce.add("/containers/job/json");
  engine.end("job");
  const asked = () => engine.requests.filter((url) => url === "/containers/job/json").length;
  await eventually("it has asked again", asked, (count) => count >= 3);
  expect(engine.requests.filter((url) => url === "/_ping")).toHaveLength(1);
});

test("repairs a lost event after the next one", async () => {
  const engine = await startEngine("one", { web: "10.0.0.2", db: "10.0.0.3" });
  start(["one"]);
  await expectList("db=10.0.0.3 web=10.0.0.2");
  engine.containers.delete("web");
  engine.containers.set("db", "10.0.0.4");
  engine.run("job", "10.0.0.5");
  await expectList("db=10.0.0.4 job=10.0.0.5");
});

test("tells own labels from inherited ones after the image is gone and it has restarted", async () => {
  const engine = await startEngine("one", { heir: "10.0.0.2", vault: "10.0.0.3" });
  const Labels = { "ringwall.io/guest": "vault" };
  engine.details.set("heir", { Image: "labelled", Config: { Labels } });
  engine.details.set("vault", { Image: "plain", Config: { Labels } });
  engine.answers.set("/images/labelled/json", { Config: { Labels } }).set("/images/plain/json", {});
  for (const _ of ["with the images", "without them"]) {
    stop = new AbortController();
    start(["one"]);
    await expectList("heir=10.0.0.2 vault=10.0.0.3");
    const names = read()?.containers.map(({ name, lacksImage }) => [name?.project, lacksImage]);
    expect(names).toEqual([
      [undefined, false],
      ["vault", false],
    ]);
    stop.abort();
    await running;
    engine.answers.clear();
  }
});

test("publishes Podman 5's ports over IPv6, unless they are for IPv4 only", async () => {
  const engine = await startEngine("one", { web: "10.0.0.2" });
  engine.headers.set("Libpod-Api-Version", "5.8.0");
  const bound = (HostPort: string) => ({ HostIp: "0.0.0.0", HostPort });
  const Ports = { "81/tcp": [bound("8081"), bound("9081")], "81/udp": [bound("8081")] };
  const Networks = { shop: { IPAddress: "10.0.0.2" } };
  engine.details.set("web", { NetworkSettings: { Networks, Ports } });
  const own = [
    { host_ip: "", host_port: 8080, container_port: 80, range: 2, protocol: "tcp" },
    { host_ip: "0.0.0.0", host_port: 9081, container_port: 81, range: 1, protocol: "tcp" },
    { host_ip: "0.0.0.0", host_port: 8081, container_port: 81, range: 1, protocol: "udp" },
  ];
  engine.answers.set("/v4.0.0/libpod/containers/json", [{ Ports: own }]);
  engine.answers.set("/v4.0.0/libpod/networks/json", [{ id: "n", name: "shop", driver: "bridge" }]);
  start(["one"]);
  await expectList("web=10.0.0.2");
  const ports = read()?.containers[0]?.publishedPorts;
  expect(ports?.map(({ hostAddress, hostPort }) => `${hostAddress} ${hostPort}`)).toEqual([
    "0.0.0.0 8081",
    ":: 8081",
    "0.0.0.0 9081",
    "0.0.0.0 8081",
  ]);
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
