import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Ring } from "../../../support/ring.ts";
import { type System, totalCpuMs } from "../system.ts";
import { insert, type Operation, references } from "./database.ts";
import { createFleet, editFleet } from "./northbound.ts";
import { Daemons, runOvnTool } from "./programs.ts";

const BRIDGE = "br-int";

/** Starts OVN with one chassis for each host. Their datapaths are simulated in user space. */
export async function startOvn(
  ring: Ring,
  directory: string,
  cleanup: AsyncDisposableStack,
): Promise<System> {
  const machine = async (name: string) => {
    await mkdir(join(directory, name), { recursive: true });
    return cleanup.use(new Daemons(join(directory, name)));
  };
  const central = await machine("central");
  const north = await central.startDatabase("OVN_Northbound");
  const south = await central.startDatabase("OVN_Southbound");
  await north.transact(...createFleet(ring));
  await south.transact(insert("SB_Global", {}));
  central.start("ovn-northd", [`--ovnnb-db=${north.remote}`, `--ovnsb-db=${south.remote}`]);

  const hosts: Daemons[] = [];
  for (const [index, { id }] of ring.hosts().entries()) {
    const host = await machine(id);
    hosts.push(host);
    const guests = ring.workloads().flatMap((guest) => (guest.host === id ? guest.id : []));
    await startChassis(host, guests, {
      "system-id": id,
      "ovn-remote": south.remote,
      "ovn-encap-ip": `127.1.${index >> 7}.${1 + (index & 127)}`,
    });
  }
  const table = "Logical_Switch_Port";
  await north.until(table, { up: true });
  const rows = await north.transact({ op: "select", table, where: [], columns: ["name", "_uuid"] });
  const ports = new Map(rows.map((row) => [row.name, row._uuid]));

  let sequence = 0;
  return {
    name: `OVN ${/\d[\d.]+/.exec(await runOvnTool("ovn-northd", ["--version"]))}`,
    // Waits as `ovn-nbctl --wait=hv` does.
    async make(edit) {
      sequence += 1;
      const mark = { op: "update", table: "NB_Global", where: [], row: { nb_cfg: sequence } };
      const sinceMs = performance.now();
      await north.transact(...editFleet(ring, edit, ports), mark);
      await north.until("NB_Global", { hv_cfg: sequence });
      return performance.now() - sinceMs;
    },
    cpu: () => ({
      central: totalCpuMs(central.pids),
      hosts: totalCpuMs(hosts.flatMap(({ pids }) => pids)),
    }),
    listRules: () =>
      runOvnTool("ovs-ofctl", [
        "--no-stats",
        "dump-flows",
        `unix:${hosts[0]?.directory}/${BRIDGE}.mgmt`,
      ]),
  };
}

async function startChassis(
  host: Daemons,
  guests: readonly string[],
  identity: Readonly<Record<string, string>>,
): Promise<void> {
  const database = await host.startDatabase("Open_vSwitch");
  const settings = { ...identity, "ovn-encap-type": "geneve", "ovn-bridge-datapath-type": "dummy" };
  const ports = references([BRIDGE, ...guests]);
  await database.transact(
    ...createPort(BRIDGE, { type: "internal" }),
    ...guests.flatMap((id) =>
      createPort(id, { type: "dummy", external_ids: ["map", [["iface-id", id]]] }),
    ),
    insert(
      "Bridge",
      { name: BRIDGE, datapath_type: "dummy", fail_mode: "secure", ports },
      "bridge",
    ),
    insert("Open_vSwitch", {
      bridges: references(["bridge"]),
      external_ids: ["map", Object.entries(settings)],
    }),
  );
  host.start("ovs-vswitchd", ["--enable-dummy=override", "--disable-system", database.remote]);
  host.start("ovn-controller", [database.remote]);
}

function createPort(name: string, settings: object): Operation[] {
  return [
    insert("Interface", { name, ...settings }, `interface ${name}`),
    insert("Port", { name, interfaces: references([`interface ${name}`]) }, name),
  ];
}
