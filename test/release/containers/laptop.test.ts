import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { it, onTestFinished } from "vitest";
import { useCompose } from "./fixture.ts";
import { CONSOLE_URL, IMAGE } from "./workstation.ts";

/** The host web-1 may not change its rules. */
const OVERRIDE = "services:\n  web-1:\n    cap_add: !override [DAC_OVERRIDE]\n";

const { plane, workstation } = await useCompose();

it("a checkout with umask 077 starts the console, although a host cannot enforce", async () => {
  const checkout = join(workstation.home, "private");
  const variables = `RINGWALL_IMAGE=${IMAGE}-private`;
  onTestFinished(async () => {
    await workstation.stop();
    await plane.down();
    await workstation.run(`docker image rm --force ${IMAGE}-private`);
  });
  await workstation.run(`umask 077; mkdir ${checkout}
      git ls-files -z | tar --null -T - -c | tar -x --no-same-permissions -C ${checkout}
      chown -R 1234 ${checkout}; cp -a node_modules ${checkout}
      cp -a --parents packages/*/node_modules packages/*/*/node_modules services/*/node_modules ${checkout}`);
  await writeFile(join(checkout, "compose.override.yaml"), OVERRIDE);
  const up = await workstation.start(`cd ${checkout}; ${variables} docker compose up --build`);
  await up.waitFor(CONSOLE_URL);
  assert.match(up.output, /run the agent with CAP_NET_ADMIN/);
  const listed = await workstation.run(
    `cd ${checkout}; ${variables} docker compose run --rm ringwall get workloads`,
  );
  assert.match(listed, /^db-1 .*SYNCED/m);
});
