import { expect, it } from "vitest";
import { blockingWebhooks } from "./webhooks.ts";

const NAME = "kubernetes.io/metadata.name";
const RULE = { apiGroups: [""], operations: ["CREATE"], resources: ["pods"] };
const rule = (fields) => ({ rules: [{ ...RULE, ...fields }] });
const except = (name) => ({
  namespaceSelector: { matchExpressions: [{ key: NAME, operator: "NotIn", values: [name] }] },
});

it.each([
  ["the defaults", {}, true],
  ["wildcards", rule({ apiGroups: ["*"], operations: ["*"], resources: ["*/*"] }), true],
  ["another namespace left out", except("kube-system"), true],
  ["the pod's label", { objectSelector: { matchLabels: { app: "nats" } } }, true],
  ["this namespace left out", except("ringwall"), false],
  ["an opt-in label", { namespaceSelector: { matchLabels: { inject: "" } } }, false],
  ["another pod's label", { objectSelector: { matchLabels: { app: "web" } } }, false],
  ["failurePolicy Ignore", { failurePolicy: "Ignore" }, false],
  ["updates only", rule({ operations: ["UPDATE"] }), false],
  ["other resources", rule({ resources: ["services", "pods/exec"] }), false],
  ["a server outside the cluster", { clientConfig: { url: "https://hook.example" } }, false],
])("judges a webhook with %s", (_name, fields, blocks) => {
  const webhook = { rules: [RULE], clientConfig: { service: { namespace: "hook" } }, ...fields };
  const found = blockingWebhooks(
    [
      {
        kind: "MutatingWebhookConfiguration",
        metadata: { name: "a" },
        webhooks: [webhook, webhook],
      },
    ],
    { metadata: { labels: { [NAME]: "ringwall" } } },
    [{ metadata: { labels: { app: "nats" } } }],
  );
  const expected = { configuration: "mutatingwebhookconfiguration/a", namespace: "hook" };
  expect(found).toEqual(blocks ? [expected] : []);
});
