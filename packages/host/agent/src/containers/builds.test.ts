import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { ContainerListSchema } from "@ringwall/wire";
import { censusSocketOf } from "@ringwall/wire/node";
import { beforeEach, expect, it, vi } from "vitest";
import { Builds } from "./builds.ts";

const SENDER = { port: 7, address: "172.17.0.3" };
const networks = [{ bridge: "docker0", subnets: ["172.17.0.0/16"] }];
const containerAt = (address) => ({ run: address, addresses: [address] });

let builds: Builds;
let answer: string;
const changed = vi.fn();
const survey = { hasPort: vi.fn(), isPortOfNone: vi.fn() };
const ports = (containers = []) =>
  Object.fromEntries(builds.addTo(create(ContainerListSchema, { containers })).buildPorts);

beforeEach(async () => {
  const directory = await mkdtemp(join(tmpdir(), "ringwall-builds-"));
  const listPath = join(directory, "containers.json");
  const server = createServer((caller) => caller.end(answer)).listen(censusSocketOf(listPath));
  await once(server, "listening");
  vi.resetAllMocks();
  survey.isPortOfNone.mockResolvedValue(true);
  answer = JSON.stringify({ networks, containers: ["172.17.0.2", "10.0.0.2"].map(containerAt) });
  builds = new Builds(listPath, changed);
  return async () => {
    server.close();
    await rm(directory, { recursive: true });
  };
});

it("takes a port for a build's if the containers of its bridge have others", async () => {
  await builds.examine(SENDER, survey);
  expect(survey.isPortOfNone).toHaveBeenCalledWith(7, "docker0", [["172.17.0.2"]]);
  expect(ports()).toEqual({ "172.17.0.3": 7 });
  expect(changed).toHaveBeenCalledOnce();
});

it.each([
  ["a container has the address", { networks, containers: [containerAt(SENDER.address)] }],
  ["the engine names no network", {}],
  ["the answer is invalid", { networks, containers: [containerAt("none")] }],
])("leaves a sender closed if %s", async (_, census) => {
  answer = JSON.stringify(census);
  await builds.examine(SENDER, survey);
  expect(ports()).toEqual({});
});

it("leaves a sender closed whose port may be a container's", async () => {
  survey.isPortOfNone.mockResolvedValue(false);
  await builds.examine(SENDER, survey);
  expect(ports()).toEqual({});
});

it("gives a step's address to a container that the engine lists with it", async () => {
  await builds.examine(SENDER, survey);
  expect(ports([containerAt(SENDER.address)])).toEqual({});
});

it("forgets a step once its port is gone", async () => {
  await builds.examine(SENDER, survey);
  survey.hasPort.mockResolvedValueOnce(true).mockResolvedValueOnce(false);
  await builds.prune();
  expect(ports()).toEqual({ "172.17.0.3": 7 });
  await builds.prune();
  expect(ports()).toEqual({});
});
