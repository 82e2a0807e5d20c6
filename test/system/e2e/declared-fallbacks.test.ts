import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { DevProcess } from "../../support/cli/dev-process.ts";
import { ROOT } from "../../support/plane/paths.ts";

const ROUTE =
  "gateways/shop/resources/policy/traffic-route/shop/payments-cart-stable/traffic-route.yaml";

it("plan, apply and pull keep the order of a route's fallbacks", { timeout: 600_000 }, async () => {
  await using stack = new AsyncDisposableStack();
  const root = await mkdtemp(join(tmpdir(), "ringwall-fallbacks-"));
  stack.defer(() => rm(root, { recursive: true, force: true }));
  const repo = join(root, "repo");
  await cp(join(ROOT, "examples/shop"), repo, { recursive: true });
  const dev = new DevProcess(join(root, "state"), await freePort());
  stack.defer(async () => void (await dev.stop()));
  await dev.synced();
  const at = (...args: readonly string[]) => [...args, "--env", "prod", "--repo", repo];
  const [file, live] = [join(repo, ROUTE), join(root, "live.yaml")];
  const original = await readFile(file, "utf8");
  const fallingBackTo = (...versions: readonly string[]) =>
    original +
    versions
      .map(
        (version) =>
          `  - { fallback: true, tags: { service: shop/payments, version: ${version} } }\n`,
      )
      .join("");

  await writeFile(file, fallingBackTo("v3", "v2"));
  await dev.read(...at("apply"));
  await writeFile(file, fallingBackTo("v2", "v3"));
  const { stdout } = await dev.run(...at("plan", "--flows"));
  expect(stdout.replaceAll(/\s+/g, " ")).toContain(
    "→ version=v1 100 %, version=v2 0 % (fallback), version=v3 0 % (fallback)",
  );

  await writeFile(file, fallingBackTo("v3", "v2"));
  const edited = `${fallingBackTo("v2", "v3")}refuseFailing: true\nresetConnections: true\n`;
  await writeFile(live, edited);
  await dev.read("apply", "-f", live, "--wait");
  await dev.read(...at("pull"), "--yes");
  expect(await readFile(file, "utf8")).toBe(edited);
  expect(await dev.read(...at("plan"))).toMatchObject({ hasChanges: false, drift: [] });
});
