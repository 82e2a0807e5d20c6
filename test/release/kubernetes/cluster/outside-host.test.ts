import { expect, it } from "vitest";
import { NODE } from "../../../support/cli/command.ts";
import { CONTROLS_MACHINES, OUTSIDE_ADDRESSES } from "./harness/machines.ts";
import { joinOutside, startOutside } from "./harness/outside.ts";
import { podProgram } from "./harness/pods.ts";
import { assertProbes, tcp } from "./harness/prober.ts";
import { ringwall } from "./harness/ringwall.ts";
import { retry, runDocumented } from "./harness/shell.ts";
import { readShop } from "./harness/shop.ts";

it.runIf(CONTROLS_MACHINES)(
  "one label rule lets one pod reach a database outside the cluster (own cluster only)",
  async () => {
    const { web, api } = await readShop();
    // Both programs run until the cluster is removed, so that the host stays SYNCED for later tests.
    await joinOutside("vm", api, ["--labels", "role=db"], ["--backend", "nftables"]);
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
