import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, it } from "vitest";
import { answerDrain, readDrainState, readPendingDrains, requestDrain } from "./drain-files.ts";
import { readServedServices, ServedServicesFile } from "./served-services.ts";

const WHOLE = { isDraining: true, services: [] };
let directory: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-drain-"));
  return () => rm(directory, { recursive: true });
});

it("keeps the drains that several commands request at once, and answers each", async () => {
  const services = ["shop/a", "shop/b", "shop/c"];
  const requests = await Promise.all(services.map((each) => requestDrain(directory, true, each)));
  expect(await readDrainState(directory)).toEqual({ isDraining: false, services });
  expect(new Set(requests.map(({ id }) => id)).size).toBe(3);
  for (const request of requests.slice(1)) await answerDrain(directory, request, []);
  expect(await readPendingDrains(directory)).toEqual(requests.slice(0, 1));
});

it("keeps the file `draining` until the last drain ends", async () => {
  for (const service of ["shop/a", "shop/b"]) await requestDrain(directory, true, service);
  await requestDrain(directory, false, "shop/a");
  expect(await readDrainState(directory)).toEqual({ isDraining: false, services: ["shop/b"] });
  expect(existsSync(join(directory, "draining"))).toBe(true);
  await requestDrain(directory, false, "shop/b");
  expect(existsSync(join(directory, "draining"))).toBe(false);
});

it("never narrows the drain of the whole host to a service", async () => {
  await requestDrain(directory, true, "shop/a");
  await requestDrain(directory, true);
  await requestDrain(directory, true, "shop/b");
  await requestDrain(directory, false, "shop/b");
  expect(await readDrainState(directory)).toEqual(WHOLE);
  await requestDrain(directory, false);
  expect(await readDrainState(directory)).toEqual({ isDraining: false, services: [] });
});

it("drains the whole host if its request is later than the list of services", async () => {
  const { id } = await requestDrain(directory, true, "shop/a");
  await writeFile(join(directory, "drain.request"), `${id + 1}\n`);
  expect(await readDrainState(directory)).toEqual(WHOLE);
});

it.each(["", "5\n", "5\nshop/a", "shop/a\nshop/b\n", "5\n\0\0\n"])(
  "drains the whole host for a damaged file: %j",
  async (text) => {
    await writeFile(join(directory, "draining"), text);
    expect(await readDrainState(directory)).toEqual(WHOLE);
  },
);

it("trusts the list of services only while no other agent has the lock", async () => {
  const lock = join(directory, "lock");
  expect(await readServedServices(directory)).toBeUndefined();
  await writeFile(lock, "100 1 boot");
  await new ServedServicesFile(directory).update(["shop/a"]);
  expect(await readServedServices(directory)).toEqual(["shop/a"]);
  await rm(lock);
  expect(await readServedServices(directory)).toEqual(["shop/a"]);
  await writeFile(lock, "200 2 boot");
  expect(await readServedServices(directory)).toBeUndefined();
});
