import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, expect, it } from "vitest";
import { readKnownServers, rememberServers } from "./known-servers.ts";

const folder = mkdtempSync(join(tmpdir(), "ringwall-servers-"));
const place = { url: "nats://a:4222", serversFile: join(folder, "servers.json") };

beforeEach(() => rmSync(place.serversFile, { force: true }));
afterAll(() => rmSync(folder, { recursive: true }));

it("keeps servers that are down, until newer ones need the room", async () => {
  for (const announced of [["b:1", "c:1"], ["c:1"], []]) await rememberServers(place, announced);
  expect(readKnownServers(place)).toEqual(["b:1", "c:1"]);
  await rememberServers(place, ["[fd00::1]:1", "e:1", "f:1"]);
  expect(readKnownServers(place)).toEqual(["[fd00::1]:1", "e:1", "f:1", "b:1"]);
});

it("forgets the servers when the context gets another URL", async () => {
  await rememberServers(place, ["b:1"]);
  expect(readKnownServers({ ...place, url: "nats://other:4222" })).toEqual([]);
});

it.each(["", "null", `{"url":"${place.url}"}`, `{"url":"${place.url}","servers":[1,"b:x"]}`])(
  "replaces the damaged file `%s`",
  async (text) => {
    writeFileSync(place.serversFile, text);
    await rememberServers(place, ["b:1"]);
    expect(readKnownServers(place)).toEqual(["b:1"]);
  },
);

it("carries on if the file cannot be written", async () => {
  const missing = { ...place, serversFile: join(folder, "missing", "servers.json") };
  await expect(rememberServers(missing, ["b:1"])).resolves.toBeUndefined();
});
