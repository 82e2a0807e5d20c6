import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, it, vi } from "vitest";
import { NO_VMS, VmMemoryFile } from "./vm-memory.ts";

const bridge = { subnets: ["192.168.122.0/24"], macs: ["52:54:00:00:00:09"], ports: [12] };
const MEMORY = {
  vms: new Map([["db-1", new Map([["192.168.122.2", ["52:54:00:00:00:02"]]])]]),
  bridges: new Map([["virbr0", bridge]]),
};
/** The file as 0.9.0 writes it. */
const STORED =
  '{"boot":"an earlier one","vms":[["db-1",[["192.168.122.2",["52:54:00:00:00:02"]]]]],"bridges":[["virbr0",{"subnets":["192.168.122.0/24"],"macs":["52:54:00:00:00:09"],"ports":[12]}]]}';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-vms-"));
  return () => rm(directory, { recursive: true });
});

it("keeps everything across a restart of the agent", async () => {
  await new VmMemoryFile(directory).save(MEMORY);
  expect(await new VmMemoryFile(directory).load()).toEqual(MEMORY);
});

it("forgets the ports of an earlier boot, whose indexes are other links' now", async () => {
  await writeFile(join(directory, "vms.json"), STORED);
  const bridges = new Map([["virbr0", { ...bridge, ports: [] }]]);
  expect(await new VmMemoryFile(directory).load()).toEqual({ ...MEMORY, bridges });
});

it.each([STORED.slice(0, 50), STORED.replace(":09", ":09 } accept"), "null"])(
  "warns of a damaged file, and uses none of it: %#",
  async (text) => {
    await writeFile(join(directory, "vms.json"), text);
    const warn = vi.fn();
    expect(await new VmMemoryFile(directory, warn).load()).toBe(NO_VMS);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("vms.json is damaged"));
  },
);

it("writes no file on a host without VMs", async () => {
  await new VmMemoryFile(directory).save(NO_VMS);
  expect(await readdir(directory)).toEqual([]);
});
