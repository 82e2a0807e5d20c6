import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { MAIN, NODE } from "../../../support/cli/command.ts";
import { program } from "../../../support/programs.ts";
import { CONTROLS_MACHINES, cluster, OUTSIDE_ADDRESSES, onMachine } from "./harness/machines.ts";
import { podProgram } from "./harness/pods.ts";
import { assertProbes, tcp } from "./harness/prober.ts";
import { ringwall } from "./harness/ringwall.ts";
import { retry, runDocumented, workDirectory } from "./harness/shell.ts";
import { readShop } from "./harness/shop.ts";

it.runIf(CONTROLS_MACHINES)(
  "one label rule lets one pod reach a database outside the cluster (own cluster only)",
  async () => {
    const { web, api } = await readShop();
    await runDocumented("database");
    const url = `nats://${api.nodeAddresses[0]}:30422`;
    const token = join(workDirectory(), "vm.token");
    await writeFile(
      token,
      await ringwall("token", "create", "--id", "vm", "--labels", "role=db", "--agents-url", url),
    );

    await cluster(
      "on",
      "outside",
      NODE,
      MAIN,
      "agent",
      "join",
      "--workload",
      "vm",
      "--file",
      token,
    );
    // Both programs run until the cluster is removed, so that the host stays SYNCED for later tests.
    const agent = [NODE, program("agent"), "--workload", "vm", "--backend", "nftables"];
    await startOutside("agent", agent);
    await startOutside("database", [NODE, ...podProgram("server").slice(1)]);
    await retry(() => assertProbes(web, tcp(OUTSIDE_ADDRESSES, 5432, true)));

    await runDocumented("database", 1);
    await ringwall("mode", "vm", "enforced", "--wait", "120");
    await Promise.all([
      assertProbes(api, [
        ...tcp(OUTSIDE_ADDRESSES, 5432, true),
        ...tcp(OUTSIDE_ADDRESSES, 8080, false),
      ]),
      assertProbes(web, tcp(OUTSIDE_ADDRESSES, 5432, false)),
    ]);
    expect(await ringwall("explain", api.id, "vm", "5432/tcp")).toMatch(/^ALLOWED/);
    expect(await ringwall("explain", web.id, "vm", "5432/tcp")).toMatch(/^DENIED/);
  },
);

function startOutside(name: string, command: readonly string[]): Promise<string> {
  return onMachine("outside", `setsid "$@" </dev/null >/var/log/${name}.log 2>&1 &`, ...command);
}
