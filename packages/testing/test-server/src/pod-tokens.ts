import { createHmac, randomBytes } from "node:crypto";

/** The claims of a token to issue. */
interface PodTokenDeps {
  readonly namespace: string;
  readonly account: string;
  /** The pod that the token is bound to. Omit for an unbound token. */
  readonly pod?: string;
  /** Default `ringwall`. */
  readonly audience?: string;
  /** Lifetime in seconds; negative for an expired token. Default 600. */
  readonly seconds?: number;
}

interface TokenReview {
  readonly spec: { readonly token: string; readonly audiences?: readonly string[] };
}

/** Issues and reviews fake Kubernetes service account tokens. */
export class PodTokens {
  readonly #secret = randomBytes(32);
  readonly #uidOf: (namespace: string, pod: string) => string | undefined;

  constructor(uidOf: (namespace: string, pod: string) => string | undefined) {
    this.#uidOf = uidOf;
  }

  /** Issues a token like the one that the kubelet mounts into a pod. */
  issue(deps: PodTokenDeps): string {
    const { namespace, account, pod, audience = "ringwall", seconds = 600 } = deps;
    const bound =
      pod === undefined ? {} : { pod: { name: pod, uid: this.#uidOf(namespace, pod) ?? "gone" } };
    const claims = {
      aud: [audience],
      exp: Math.floor(Date.now() / 1000) + seconds,
      sub: `system:serviceaccount:${namespace}:${account}`,
      "kubernetes.io": { namespace, serviceaccount: { name: account }, ...bound },
    };
    const text = [{ alg: "HS256" }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    return `${text}.${this.#sign(text)}`;
  }

  /** Answers a TokenReview. */
  review(asked: TokenReview): object {
    const { token, audiences = [] } = asked.spec;
    const answered = { apiVersion: "authentication.k8s.io/v1", kind: "TokenReview", ...asked };
    const refused = (why: string) => ({ ...answered, status: { user: {}, error: `[${why}]` } });
    const [header = "", payload = "", signature] = token.split(".");
    if (signature !== this.#sign(`${header}.${payload}`)) return refused("invalid bearer token");
    const claims = JSON.parse(Buffer.from(payload, "base64url").toString());
    const common = audiences.filter((each) => claims.aud.includes(each));
    const { namespace, pod } = claims["kubernetes.io"];
    if (claims.exp * 1000 <= Date.now()) {
      return refused("invalid bearer token, service account token has expired");
    }
    if (common.length === 0) {
      return refused(`token audiences ${claims.aud} is invalid for the target audiences`);
    }
    if (pod !== undefined && this.#uidOf(namespace, pod.name) !== pod.uid) {
      return refused("invalid bearer token, service account token has been invalidated");
    }
    const of = "authentication.kubernetes.io/pod";
    const extra = pod === undefined ? {} : { [`${of}-name`]: [pod.name], [`${of}-uid`]: [pod.uid] };
    const status = {
      authenticated: true,
      audiences: common,
      user: { username: claims.sub, extra },
    };
    return { ...answered, status };
  }

  #sign(text: string): string {
    return createHmac("sha256", this.#secret).update(text).digest("base64url");
  }
}
