import { expect, it, onTestFinished, vi } from "vitest";
import { apply, kubectl, networkPolicy, remove, twoNodes } from "./harness/kubectl.ts";
import { converge, ringwall } from "./harness/ringwall.ts";
import { retry, run, runDocumented } from "./harness/shell.ts";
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

function awaitWarning(cause: string): Promise<void> {
  const warning = new RegExp(`! access to NATS +denied for node.* by ${cause}`);
  // An agent that is cut off already makes doctor fail.
  return retry(async () => expect(await ringwall("doctor").catch(String)).toMatch(warning));
}

/** Replaces the control plane's pod until the new one cannot reach NATS. */
function loseControlPlane(): Promise<void> {
  return retry(async () => {
    await kubectl("delete", ...CONTROL_PLANE);
    const wait = ["-n", "ringwall", "statefulset/control-plane", "--timeout=15s"];
    await expect(kubectl("rollout", "status", ...wait)).rejects.toThrow("timed out");
  });
}

/** Gives the services connections that began under their policy, and so outlast a change of it. */
async function renewConnections(): Promise<void> {
  await kubectl("delete", ...CONTROL_PLANE);
  await retry(() => converge(), 1000);
}

it("doctor names a policy that cuts off NATS, and the runbook recovers from it", async () => {
  const policy = [networkPolicy("ringwall", "deny-all", { podSelector: {} })];
  onTestFinished(() => remove(policy));
  await renewConnections();
  await apply(policy);
  await awaitWarning("cluster:k8s.ringwall.deny-all");
  await loseControlPlane();

  await remove(policy);
  await runDocumented("replace-pods");
  await retry(() => converge({ namespaces: ["ringwall"] }), 1000);
  expect(await ringwall("doctor")).toContain("✓ access to NATS");
  await assertShopTraffic(await readShop());
});

it("doctor names a ruleset that cuts off NATS, and the runbook recovers from it", async () => {
  await renewConnections();
  const ruleset = `kind: Ruleset
name: monitor-nats
scope: kubernetes.io/namespace=ringwall app.kubernetes.io/name=nats
rules:
  - peers: [{ workloads: app=prometheus }]
    entries: [tcp/8222]
`;
  // This can cut an agent off at once, so the commit may never converge.
  await run("ringwall", ["apply", "-f", "-", "--no-wait"], ruleset);
  await awaitWarning("monitor-nats");
  await loseControlPlane();

  vi.stubEnv("RULESET", "monitor-nats");
  await runDocumented("replace-pods", 1);
  await kubectl("rollout", "status", "-n", "ringwall", "statefulset/control-plane");
  await retry(() => converge(), 1000);
  expect(await ringwall("doctor")).toContain("✓ access to NATS");
  await assertShopTraffic(await readShop());
});
