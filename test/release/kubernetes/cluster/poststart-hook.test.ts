import { afterAll, expect, it } from "vitest";
import { kubectl } from "./harness/kubectl.ts";
import { IDLE_COMMAND, startPods } from "./harness/pods.ts";
import { readShop } from "./harness/shop.ts";

const HOOK = `for address; do
  for try in {1..100}; do
    timeout 1 bash -c ": </dev/tcp/$address/5432" && echo "$address" >>/tmp/reached && break
  done
done`;

afterAll(() => kubectl("delete", "pods", "-n", "shop", "-l", "hooked"));

it("lets a postStart hook reach a peer that allows its pod, on either node", async () => {
  const { api, db } = await readShop();
  const postStart = { exec: { command: ["bash", "-c", HOOK, "bash", ...db.addresses] } };
  const pods = await startPods(
    [api.node, db.node].map((node, index) => ({
      namespace: "shop",
      name: `hooked-${index}`,
      node,
      labels: { app: "api", hooked: "true" },
      container: { command: IDLE_COMMAND, lifecycle: { postStart } },
    })),
  );
  for (const { name } of pods) {
    const reached = await kubectl("exec", "-n", "shop", name, "--", "cat", "/tmp/reached");
    expect(reached.trim().split("\n")).toEqual(db.addresses);
  }
});
