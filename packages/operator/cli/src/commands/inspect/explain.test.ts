import { create } from "@bufbuild/protobuf";
import { EstateFileSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { SnapshotOperator } from "../../connection/snapshot-file.ts";
import { runCli } from "../../testing/index.ts";

const FLEET = create(EstateFileSchema, {
  environment: "prod",
  workloads: [
    { id: "web-1", labels: { role: "web" }, addresses: ["10.0.0.1"] },
    { id: "web-2", labels: { role: "web" }, addresses: ["10.0.0.2"] },
    { id: "db-1", labels: { role: "db" }, addresses: ["10.0.0.3"] },
  ],
});

it.each(["web-1", "role=web"])("explain %s --json has a reason, and no cause", async (from) => {
  const { output } = await runCli(["explain", from, "db-1", "5432/tcp", "--json"], {
    connect: () => Promise.resolve(new SnapshotOperator(FLEET)),
  });
  expect(output).toContain("passes in visibility mode: there is no rule");
  expect(output).not.toContain('"cause"');
});
