import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { bootId, frame } from "@ringwall/files";
import type { AdmittedProjects } from "@ringwall/rendered";
import { type ContainerList, ContainerListSchema } from "@ringwall/wire";
import { describe, expect, it, onTestFinished } from "vitest";
import { ContainerMemoryFile } from "./container-memory.ts";
import { type ContainerInputs, planContainers, rememberGuests } from "./container-plan.ts";

const BRIDGES = ["default", "shop", "blog", "proxy"] as const;
type Bridge = (typeof BRIDGES)[number];
type Users = Partial<Record<Bridge, string[]>>;
/** A project, a service, the network of its container, and that container's run. */
type Running = readonly [string, string, Bridge, string?];

const USERS = { default: [""], shop: ["shop"], blog: ["blog"], proxy: [""] };
const NO_USERS = { default: [], shop: [], blog: [], proxy: [] };
const WEB: Running = ["shop", "web", "shop"];

function admitted(isEnforced: boolean): AdmittedProjects {
  const project = { isEnforced, isWithdrawn: false, namespace: "" };
  return new Map(["shop", "vault"].map((name) => [name, project]));
}

function listOf(running: readonly Running[], users: Users = {}): ContainerList {
  return create(ContainerListSchema, {
    networks: BRIDGES.map((bridge, at) => ({
      title: bridge,
      bridge,
      subnets: [`10.0.${at}.0/24`],
      isDefault: bridge === "default",
      projects: users[bridge] ?? USERS[bridge],
    })),
    containers: running.map(([project, service, bridge, run = "1"], at) => ({
      title: `${project}-${at}`,
      run: `${project} ${service} ${run}`,
      name: { project, service },
      addresses: [`10.0.${BRIDGES.indexOf(bridge)}.${at + 2}`],
    })),
  });
}

/** Returns the bridges that are closed after the agent has seen each list in turn. */
function closedAfter(lists: ContainerList[], more: Partial<ContainerInputs> = {}): string {
  let inputs: ContainerInputs = {
    host: "hv",
    projects: admitted(true),
    list: create(ContainerListSchema),
    problem: "",
    known: new Map(),
    listed: new Map(),
    guestNetworks: [],
    alwaysCloses: false,
    ...more,
  };
  for (const list of lists)
    inputs = { ...inputs, list, known: rememberGuests({ ...inputs, list }, inputs.list) };
  return planContainers(inputs).engine.closedBridges.join(" ");
}

describe("a network is closed", () => {
  it("if an enforced project has created it, before its first container", () => {
    expect(closedAfter([listOf([["blog", "web", "blog"]])])).toBe("shop");
  });

  it("if an enforced project has a stopped container on it", () => {
    expect(closedAfter([listOf([], { proxy: ["", "blog", "vault"] })])).toBe("shop proxy");
  });

  it("until it has a user", () => {
    expect(closedAfter([listOf([], { proxy: [] })])).toBe("shop proxy");
  });

  it("after an enforced container has left it", () => {
    expect(closedAfter([listOf([["shop", "web", "proxy"]]), listOf([])])).toBe("shop proxy");
  });

  it("without a current list", () => {
    expect(closedAfter([listOf([WEB])], { problem: "down" })).toBe(BRIDGES.join(" "));
  });

  it("never while no project is enforced", () => {
    const projects = admitted(false);
    expect(closedAfter([listOf([WEB], { proxy: [] })], { projects })).toBe("");
    expect(closedAfter([listOf([WEB])], { projects, problem: "down" })).toBe("");
  });
});

describe("the default network", () => {
  const onDefault = listOf([["vault", "", "default"]]);

  it("stays closed while the guest that used it has no container", () => {
    expect(closedAfter([onDefault, listOf([])])).toBe("default shop");
  });

  it("opens once that guest has moved away", () => {
    expect(closedAfter([onDefault, listOf([["vault", "", "proxy", "2"]])])).toBe("shop proxy");
  });
});

describe("missing information opens no network", () => {
  it("while the list names no network's users", () => {
    expect(closedAfter([listOf([], NO_USERS)])).toBe("shop blog proxy");
    expect(closedAfter([listOf([WEB], NO_USERS)])).toBe("shop blog proxy");
    const vault = listOf([["vault", "", "proxy"]], NO_USERS);
    expect(closedAfter([vault])).toBe(BRIDGES.join(" "));
    expect(closedAfter([listOf([WEB], NO_USERS), listOf([WEB])])).toBe("shop");
  });

  it("that a guest which was stored without its networks may have used", async () => {
    const folder = await mkdtemp(join(tmpdir(), "ringwall-networks-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    const guest = { project: "shop", service: "web", usedDefaultNetwork: false, registered: [] };
    const stored = {
      projects: [...admitted(true)],
      policyVersion: 3,
      list: '{"networks":[{"title":"blog","bridge":"blog","subnets":["10.0.2.0/24"]}]}',
      boot: await bootId(),
      known: [["shop_web_hv", guest]],
    };
    const bytes = frame("RWCONTS1", Buffer.from(JSON.stringify(stored)));
    await writeFile(join(folder, "containers"), bytes);
    const memory = (await new ContainerMemoryFile(folder).load()) ?? {};
    expect(closedAfter([], memory)).toBe("blog");
    expect(closedAfter([listOf([])], memory)).toBe("shop blog proxy");
    expect(closedAfter([listOf([WEB])], memory)).toBe("shop");
  });
});
