import { apply, kubectl, namespace, remove, removeNamespaces } from "./kubectl.ts";
import { podObject, podProgram } from "./pods.ts";
import { retry, run } from "./shell.ts";

/** The name of the webhook's namespace, Deployment, Service and configuration, and its label `app`. */
export const WEBHOOK = "hook";

const PORT = 8443;

/**
 * Runs an admission webhook on a node. It admits everything, but while it is unreachable, no pod can be
 * created outside its own namespace and kube-system. Disposing of the result removes it.
 */
export async function startWebhook(node: string): Promise<AsyncDisposable> {
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -days 1 -subj /CN=${WEBHOOK}`;
  const names = `subjectAltName=DNS:${WEBHOOK}.${WEBHOOK}.svc`;
  const pem = await run("openssl", [...request.split(" "), "-addext", names]);
  const configuration = webhookConfiguration(pem.slice(pem.indexOf("-----BEGIN CERTIFICATE")));
  const dispose = async () => {
    await remove([configuration]);
    await removeNamespaces(WEBHOOK);
  };
  try {
    // An earlier test's namespace may still be terminating.
    await retry(() => apply([...namespace(WEBHOOK), ...server(node, pem)]), 1000);
    await kubectl("rollout", "status", "-n", WEBHOOK, `deployment/${WEBHOOK}`, "--timeout=3m");
    await apply([configuration]);
    await retry(assertWebhookAdmits, 1000);
  } catch (error) {
    await dispose();
    throw error;
  }
  return { [Symbol.asyncDispose]: dispose };
}

/** Throws unless the API server calls the webhook for a pod in Ringwall's namespace, and gets its answer. */
export async function assertWebhookAdmits(): Promise<void> {
  const output = await run("bash", [
    "-c",
    "kubectl run trial -n ringwall --image none --dry-run=server 2>&1",
  ]);
  if (!output.includes("test webhook")) throw new Error(`the webhook was not called: ${output}`);
}

function server(node: string, pem: string): object[] {
  const metadata = { namespace: WEBHOOK, name: WEBHOOK };
  const labels = { app: WEBHOOK };
  const { spec } = podObject({
    ...metadata,
    // Unlike a node's name, a selector keeps the pod pending while the node is cordoned.
    node: "",
    spec: { nodeSelector: { "kubernetes.io/hostname": node } },
    container: {
      command: podProgram("webhook"),
      env: [{ name: "PEM", value: pem }],
      readinessProbe: { tcpSocket: { port: PORT }, periodSeconds: 1, timeoutSeconds: 10 },
    },
  });
  const template = { metadata: { labels }, spec };
  const ports = [{ port: 443, targetPort: PORT }];
  return [
    {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata,
      spec: { selector: { matchLabels: labels }, template },
    },
    { apiVersion: "v1", kind: "Service", metadata, spec: { selector: labels, ports } },
  ];
}

function webhookConfiguration(certificate: string): object {
  const others = {
    key: "kubernetes.io/metadata.name",
    operator: "NotIn",
    values: [WEBHOOK, "kube-system"],
  };
  return {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingWebhookConfiguration",
    metadata: { name: WEBHOOK },
    webhooks: [
      {
        name: "pods.example.com",
        clientConfig: {
          service: { namespace: WEBHOOK, name: WEBHOOK },
          caBundle: btoa(certificate),
        },
        rules: [
          { operations: ["CREATE"], apiGroups: [""], apiVersions: ["v1"], resources: ["pods"] },
        ],
        namespaceSelector: { matchExpressions: [others] },
        failurePolicy: "Fail",
        sideEffects: "None",
        admissionReviewVersions: ["v1"],
      },
    ],
  };
}
