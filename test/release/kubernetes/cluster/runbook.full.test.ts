import { expect, it, onTestFinished, vi } from "vitest";
import { apply, kubectl, networkPolicy, remove, twoNodes } from "./harness/kubectl.ts";
import { converge, ringwall } from "./harness/ringwall.ts";
import { retry, runDocumented } from "./harness/shell.ts";
import { assertShopTraffic, readShop } from "./harness/shop.ts";
import { assertWebhookAdmits, startWebhook, WEBHOOK } from "./harness/webhook.ts";

const CONTROL_PLANE = ["pods", "-n", "ringwall", "-l", "app.kubernetes.io/name=control-plane"];

it("doctor names a webhook that can block the control plane, and the runbook frees it", async () => {
  const [node] = await twoNodes();
  const name = `validatingwebhookconfiguration/${WEBHOOK}`;
  await using _webhook = await startWebhook(node);
  await converge();
  expect(await ringwall("doctor")).toContain(`✓ admission webhooks ${name}`);

  const spec = { podSelector: {}, ingress: [{ ports: [{ port: 8443 }] }] };
  await apply([networkPolicy(WEBHOOK, "https-only", spec)]);
  await converge({ policies: [`${WEBHOOK}.https-only`] });
  expect(await ringwall("doctor")).toContain(`! admission webhooks ${name}`);

  try {
    await kubectl("drain", node, "--pod-selector", `app=${WEBHOOK}`);
    await kubectl("delete", ...CONTROL_PLANE);
  } finally {
    await kubectl("uncordon", node);
  }
  await kubectl("rollout", "status", "-n", WEBHOOK, `deployment/${WEBHOOK}`);
  await expect(assertWebhookAdmits()).rejects.toThrow("failed calling webhook");
  await expect(ringwall("doctor")).rejects.toThrow(`! admission webhooks ${name}`);

  vi.stubEnv("WEBHOOK", name);
  await runDocumented("webhook");
  await retry(() => kubectl("run", "trial", "-n", "shop", "--image=none", "--dry-run=server"));
  await retry(() => converge(), 1000);
  expect(await ringwall("doctor")).toContain("✓ admission webhooks none");
});

it("doctor names a policy that cuts off NATS, and the runbook recovers from it", async () => {
  const policy = [networkPolicy("ringwall", "deny-all", { podSelector: {} })];
  onTestFinished(() => remove(policy));
  await apply(policy);
  await converge({ policies: ["ringwall.deny-all"] });
  expect(await ringwall("doctor")).toMatch(/! access to NATS +denied for node.*ringwall\.deny-all/);

  await kubectl("delete", ...CONTROL_PLANE);
  await remove(policy);
  const isReady = ["wait", ...CONTROL_PLANE, "--for=condition=Ready", "--timeout=15s"];
  await retry(() => expect(kubectl(...isReady)).rejects.toThrow("timed out"));

  await runDocumented("replace-pods");
  await retry(() => converge({ namespaces: ["ringwall"] }), 1000);
  expect(await ringwall("doctor")).toContain("✓ access to NATS");
  await assertShopTraffic(await readShop());
});
