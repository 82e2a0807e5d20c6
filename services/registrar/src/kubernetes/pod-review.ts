import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import type { KubeConfig, V1TokenReviewStatus } from "@kubernetes/client-node";
import { type Bus, respondToInbox } from "@ringwall/bus";
import { nodeReport } from "@ringwall/kubernetes";
import { ReviewPodRequestSchema, ReviewPodResponseSchema, readMessage } from "@ringwall/wire";
import { describeFailure } from "./cluster.ts";
import { AUDIENCE, podTokenFault } from "./pod-token.ts";

/** Timeout for each of the three API server requests. */
const TIMEOUT_MS = 3000;

const POD_NAME = "authentication.kubernetes.io/pod-name";
const POD_UID = "authentication.kubernetes.io/pod-uid";
const ACCOUNT = /^system:serviceaccount:([^:]+):([^:]+)$/;

type Answer = MessageInitShape<typeof ReviewPodResponseSchema>;

/**
 * Returns the service account and node of the pod that owns a token, or an error. Never rejects.
 */
export type PodReviewer = (token: string) => Promise<Answer>;

/** Serves `pod.review` requests from registrars. */
export function answerPodReviews(bus: Bus, review: PodReviewer): void {
  bus.nc.subscribe(bus.names.internal("pod.review"), {
    queue: "registrar",
    callback: (error, message) => {
      if (error !== null) return;
      const { token = "" } = readMessage(ReviewPodRequestSchema, message.data) ?? {};
      void review(token).then((reviewed) => {
        const response = create(ReviewPodResponseSchema, reviewed);
        respondToInbox(message, toBinary(ReviewPodResponseSchema, response));
      });
    },
  });
}

/** Creates a reviewer that uses the cluster's TokenReview API. */
export async function podReviewer(config: KubeConfig): Promise<PodReviewer> {
  const { AuthenticationV1Api, CoreV1Api } = await import("@kubernetes/client-node");
  const tokens = config.makeApiClient(AuthenticationV1Api);
  const core = config.makeApiClient(CoreV1Api);
  return async (token) => {
    const fault = podTokenFault(token, Date.now());
    if (fault !== undefined) return { error: fault };
    try {
      const body = { spec: { token, audiences: [AUDIENCE] } };
      const { status } = await withTimeout(tokens.createTokenReview({ body }));
      const pod = authenticatedPod(status);
      if ("error" in pod) return pod;
      const { namespace, account, name, uid } = pod;
      const { metadata, spec } = await withTimeout(core.readNamespacedPod({ namespace, name }));
      const node = spec?.nodeName ?? "";
      if (metadata?.uid !== uid || node === "") {
        return denied(`pod ${namespace}/${name} was replaced or is not scheduled on a node`);
      }
      // A first join does not need the right to read nodes.
      const report = await withTimeout(core.readNode({ name: node })).then(
        nodeReport,
        () => undefined,
      );
      return {
        serviceAccount: `${namespace}/${account}`,
        node,
        ...(report && { nodeReport: report }),
      };
    } catch (error) {
      return {
        error: { code: "unavailable", message: `${REVIEW_FAILED}: ${describeFailure(error)}` },
      };
    }
  };
}

const REVIEW_FAILED = "the pod can't join because the Kubernetes API could not verify it";

interface Pod {
  readonly namespace: string;
  readonly account: string;
  readonly name: string;
  readonly uid: string;
}

/** Extracts the authenticated pod from a TokenReview. Fails closed: a missing field is a denial. */
function authenticatedPod(
  status: V1TokenReviewStatus | undefined,
): Pod | (Answer & { error: object }) {
  const { authenticated, audiences = [], user, error = "" } = status ?? {};
  if (authenticated !== true) {
    const why = error === "" ? "" : `: ${error.slice(0, 200)}`;
    return denied(`the Kubernetes API does not accept the pod's token${why}`);
  }
  if (!audiences.includes(AUDIENCE)) {
    return denied(`the Kubernetes API did not check that the pod's token is for "${AUDIENCE}"`);
  }
  const [, namespace = "", account = ""] = ACCOUNT.exec(user?.username ?? "") ?? [];
  const [name = ""] = user?.extra?.[POD_NAME] ?? [];
  const [uid = ""] = user?.extra?.[POD_UID] ?? [];
  return namespace === "" || name === "" || uid === ""
    ? denied("the token is not bound to a pod; mount it as a projected volume")
    : { namespace, account, name, uid };
}

function denied(message: string) {
  return { error: { code: "denied", message } };
}

/** Adds a timeout, because the Kubernetes client has none. */
async function withTimeout<Value>(asked: Promise<Value>): Promise<Value> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(
    () => late.reject(new Error("the Kubernetes API gave no answer in time")),
    TIMEOUT_MS,
  );
  return Promise.race([asked, late.promise]).finally(() => clearTimeout(timer));
}
