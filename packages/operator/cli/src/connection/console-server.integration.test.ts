import { once } from "node:events";
import { type IncomingHttpHeaders, request as send } from "node:http";
import { create, toBinary } from "@bufbuild/protobuf";
import { type Bus, connectBus } from "@ringwall/bus/client";
import { type Link, SocketOperator } from "@ringwall/client/socket";
import { type ConsoleServer, serveConsole } from "@ringwall/console-server";
import { createTestPerson, eventually, type NatsServer, startNats } from "@ringwall/test-server";
import { CALLS, ListStatusResponseSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { WebSocket as NodeSocket } from "ws";
import { BusOperator } from "./bus-operator.ts";
import { findContext } from "./context.ts";

const PAGES = new Map([["/", { type: "text/html", bytes: Buffer.from("<title>page</title>") }]]);
const ABOUT = (port: number) => ({
  ringwall: "ringwall",
  command: `ringwall console --port ${port}`,
  version: "0",
});

let nats: NatsServer;
let services: Bus;
let served: ConsoleServer;
let operator: BusOperator;
let host: string;
let cookie: string;

beforeAll(async () => {
  nats = await startNats();
  services = await connectBus({ ...nats.access, name: "services" });
  services.nc.subscribe("rw.api.status.list", {
    callback: (_error, message) => {
      const answer = { workloads: [{ workload: "web-1" }] };
      message.respond(toBinary(ListStatusResponseSchema, create(ListStatusResponseSchema, answer)));
    },
  });
  const context = await createTestPerson(nats.url, "console", "monitor");
  const reach = findContext({ context, natsUrl: nats.url });
  operator = new BusOperator(await connectBus({ ...reach, name: "console" }));
  served = await serveConsole({ operator, pages: PAGES, port: 0, about: ABOUT });
  host = new URL(served.url).host;
  cookie = (await get("/", served.url)).headers["set-cookie"]?.[0]?.split(";")[0] ?? "";
});
afterAll(async () => {
  await served[Symbol.asyncDispose]();
  await operator[Symbol.asyncDispose]();
  await services.close();
  await nats.stop();
});

it("repeats a proxied call on a cluster until a service answers it", async () => {
  const note = vi.fn();
  await using repeating = new BusOperator(await connectBus({ ...nats.access, name: "repeats" }), {
    note,
    signal: new AbortController().signal,
  });
  const answer = repeating.ask("config.commits", new Uint8Array());
  await eventually("a failed attempt", () => note.mock.calls.length > 0);
  const expected = toBinary(
    CALLS["config.commits"].response,
    create(CALLS["config.commits"].response, { commits: [{ message: "first" }] }),
  );
  const subscription = services.nc.subscribe("rw.api.config.commits", {
    callback: (_error, message) => void message.respond(expected),
  });
  expect(await answer).toEqual(expected);
  subscription.unsubscribe();
});

interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

function get(path: string, url = `http://${host}${path}`, headers = {}, method = "GET") {
  return new Promise<Answer>((resolve, reject) => {
    const request = send(url, { headers, method }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (part: string) => {
        text += part;
      });
      const { statusCode: status = 0 } = response;
      response.on("end", () => resolve({ status, headers: response.headers, text }));
    });
    request.on("error", reject).end();
  });
}

/** Returns the HTTP status of a WebSocket handshake: 101 if it succeeds. */
function openSocket(headers: Readonly<Record<string, string>>): Promise<number> {
  return new Promise((resolve, reject) => {
    const socket = new NodeSocket(`ws://${host}/socket`, { headers });
    socket.on("unexpected-response", (_request, { statusCode = 0 }) => resolve(statusCode));
    socket.on("error", reject);
    socket.on("open", () => {
      socket.close();
      resolve(101);
    });
  });
}

describe("the console server", () => {
  it("exchanges the token for a cookie and removes it from the URL", async () => {
    const { status, headers } = await get("/", `${served.url}&view=now`);
    expect(status).toBe(200);
    expect(headers.refresh).toBe("0; url=/?view=now");
    expect(headers["set-cookie"]).toEqual([expect.stringMatching(/; HttpOnly; SameSite=Strict$/)]);
    const page = await get("/?view=now", undefined, { cookie });
    expect(page.text).toBe("<title>page</title>");
    expect(page.headers["content-security-policy"]).toContain("default-src 'none'");
  });

  it("accepts an invitation only once", async () => {
    const invitation = served.createOneTimeUrl();
    expect((await get("/", invitation)).headers["set-cookie"]).toHaveLength(1);
    expect(await get("/", invitation)).toMatchObject({ status: 403 });
  });

  it.each([
    ["no cookie", "/", {}],
    ["another console's cookie", "/", { cookie: "ringwall-1=x" }],
    ["a wrong token", "/?token=x", {}],
  ])("refuses %s", async (_what, path, headers) => {
    expect(await get(path, undefined, headers)).toMatchObject({ status: 403 });
  });

  it("refuses a foreign Host and a foreign Origin, even with the cookie", async () => {
    const foreign = { cookie, host: "ringwall.example:4280" };
    expect(await get("/", undefined, foreign)).toMatchObject({ status: 403 });
    const page = { cookie, origin: "http://localhost:1" };
    expect(await get("/", undefined, page)).toMatchObject({ status: 403 });
    expect(await get("/", undefined, { cookie }, "POST")).toMatchObject({ status: 405 });
  });

  it("returns 404 for unknown paths", async () => {
    for (const path of ["//", "/../etc/passwd", "/other.js"]) {
      expect(await get("/", `http://${host}${path}`, { cookie })).toMatchObject({ status: 404 });
    }
  });

  it("returns 204 for /favicon.ico with or without the cookie", async () => {
    for (const headers of [{}, { cookie }]) {
      expect(await get("/favicon.ico", undefined, headers)).toMatchObject({
        status: 204,
        text: "",
      });
    }
  });

  it("opens a WebSocket only with the cookie and its own Origin and Host", async () => {
    const origin = `http://${host}`;
    expect(await openSocket({ cookie, origin })).toBe(101);
    expect(await openSocket({ origin })).toBe(403);
    expect(await openSocket({ cookie })).toBe(403);
    expect(await openSocket({ cookie, origin: "http://ringwall.example" })).toBe(403);
    const rebound = { cookie, origin: "http://ringwall.example", host: "ringwall.example" };
    expect(await openSocket(rebound)).toBe(403);
  });

  it("shuts down even if a tab never answers the close frame", { timeout: 15_000 }, async () => {
    const second = await serveConsole({ operator, pages: PAGES, port: 0, about: ABOUT });
    const { host: own } = new URL(second.url);
    const admitted = (await get("/", second.url)).headers["set-cookie"]?.[0]?.split(";")[0] ?? "";
    const headers = { cookie: admitted, origin: `http://${own}` };
    const tab = new NodeSocket(`ws://${own}/socket`, { headers });
    await once(tab, "open");
    tab.pause();
    await second[Symbol.asyncDispose]();
    tab.terminate();
  });

  it("reports that its port is in use", async () => {
    const port = Number(new URL(served.url).port);
    const second = serveConsole({ operator, pages: PAGES, port, about: ABOUT });
    await expect(second).rejects.toThrow(`port ${port} on 127.0.0.1 is already in use`);
  });
});

describe("the console page's SocketOperator", () => {
  const links: Link[] = [];
  let page: SocketOperator;
  beforeAll(() => {
    page = connectPage((link) => links.push(link));
  });
  afterAll(() => page[Symbol.asyncDispose]());

  function connectPage(onLink: (link: Link) => void): SocketOperator {
    const headers = { cookie, origin: `http://${host}` };
    // The `ws` socket behaves like a browser's WebSocket and also accepts headers.
    const open = (url: string) => new NodeSocket(url, { headers }) as unknown as WebSocket;
    return new SocketOperator(`ws://${host}/socket`, onLink, open);
  }
  const states = () => page.call("status.list", {});

  it("receives the services' responses", async () => {
    expect((await states()).workloads).toMatchObject([{ workload: "web-1" }]);
    const port = Number(new URL(served.url).port);
    expect(links).toMatchObject([{ state: "open", nats: true, command: ABOUT(port).command }]);
  });

  it("gets an empty list from callAll when no instance answers", async () => {
    expect(await page.callAll("service.status", {}, 300)).toEqual([]);
  });

  it("is refused write operations", async () => {
    const answer = page.call("workload.deregister", { id: "web-1" });
    await expect(answer).rejects.toMatchObject({ code: "refused" });
  });

  it("is told which operation its role does not permit", async () => {
    const answer = page.call("lease.get", {});
    const message = "your role may not call lease.get";
    await expect(answer).rejects.toMatchObject({ code: "denied", message });
  });

  it("is notified when NATS is unreachable and recovers when it is back", async () => {
    await nats.kill();
    await eventually(
      "the news",
      () => links.at(-1),
      (link) => link?.state === "open" && !link.nats,
    );
    await expect(states()).rejects.toMatchObject({ code: "transport" });
    await nats.restart();
    await eventually(
      "the news",
      () => links.at(-1),
      (link) => link?.state === "open" && link.nats,
    );
    await eventually("an answer", () => states().catch(() => undefined));
  });

  it("is notified when the server exits, and is refused by a new server", async () => {
    const port = Number(new URL(served.url).port);
    await served[Symbol.asyncDispose]();
    const closed = (reason: string) => (link: Link | undefined) =>
      link?.state === "closed" && link.reason === reason;
    await eventually("the end", () => links.at(-1), closed("gone"));
    await expect(states()).rejects.toMatchObject({ code: "transport" });
    served = await serveConsole({ operator, pages: PAGES, port, about: ABOUT });
    await eventually("the refusal", () => links.at(-1), closed("refused"));
  });
});
