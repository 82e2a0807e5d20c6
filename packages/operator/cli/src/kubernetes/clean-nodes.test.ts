import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CONTROLLER_NAME } from "@ringwall/kubernetes/routes";
import { expect, it, onTestFinished, vi } from "vitest";
import { runCli } from "../testing/run-cli.ts";
import { MockApiServer } from "./testing/mock-api-server.ts";

const GROUP = "/apis/gateway.networking.k8s.io/v1";
const LIST = `GET ${GROUP}/httproutes`;
const WRITE = `PUT ${GROUP}/namespaces/shop/httproutes/api/status`;
const ROUTE = {
  metadata: { namespace: "shop", name: "api" },
  status: { parents: [{ controllerName: CONTROLLER_NAME }] },
};
const FAILED = /0\s+nodes,\s+but\s+routes\s+may\s+still/;

it.each([
  ["the status is withdrawn", 200, 200, 0, /^removed Ringwall's rules from 0 nodes\n$/],
  ["the status cannot be written", 200, 403, 7, FAILED],
  ["the list of routes fails", 500, 200, 7, FAILED],
  ["the list of routes is denied", 403, 403, 7, FAILED],
])(
  "clean-nodes has a true exit code if %s",
  async (_, listStatus, writeStatus, code, output) => {
    using api = new MockApiServer();
    api.answers.set("GET /api/v1/nodes", [200, { items: [] }]);
    api.answers.set(LIST, [listStatus, { items: [ROUTE], message: "no list" }]);
    api.answers.set(WRITE, [writeStatus, { message: "no write" }]);
    const folder = await mkdtemp(join(tmpdir(), "clean-nodes-"));
    onTestFinished(async () => {
      vi.unstubAllEnvs();
      await rm(folder, { recursive: true });
    });
    await writeFile(join(folder, "kubeconfig"), await api.listen(0));
    vi.stubEnv("KUBECONFIG", join(folder, "kubeconfig"));

    const pod = JSON.stringify({ spec: { containers: [] } });
    const result = await runCli(["kubernetes", "clean-nodes", "--pod", pod]);
    expect(result.output).toMatch(output);
    expect(result.code).toBe(code);
  },
  60_000,
);
