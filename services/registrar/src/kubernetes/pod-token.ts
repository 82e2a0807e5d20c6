import type { JoinRefusal } from "../enrolment/token-rules.ts";

/**
 * The audience required of pod tokens. A token for the API server's own audience would give its
 * recipient access to the cluster.
 */
export const AUDIENCE = "ringwall";

const TOKEN_LIMIT = 16 * 1024;

/**
 * Checks a pod token's format, audience and expiry, and returns an actionable error or undefined.
 * Does not verify the signature: the cluster does that.
 */
export function podTokenFault(token: string, nowMs: number): JoinRefusal | undefined {
  const claims = token.length > TOKEN_LIMIT ? undefined : claimsOf(token);
  if (claims === undefined) {
    return { code: "denied", message: "this is not a Kubernetes service account token" };
  }
  const { audiences, endsMs } = claims;
  if (!audiences.includes(AUDIENCE)) {
    const others = audiences.join(", ").slice(0, 100);
    return {
      code: "denied",
      message: `the pod's token is for "${others}"; project one with audience: ${AUDIENCE}`,
    };
  }
  return endsMs > nowMs
    ? undefined
    : {
        code: "token-expired",
        message: `the pod's token expired ${Math.round((nowMs - endsMs) / 1000)} s ago; re-read the token, which the kubelet renews, and check the clocks`,
      };
}

interface Claims {
  readonly audiences: readonly string[];
  readonly endsMs: number;
}

function claimsOf(token: string): Claims | undefined {
  try {
    const [, payload = ""] = token.split(".");
    const { aud, exp } = Object(JSON.parse(Buffer.from(payload, "base64url").toString("utf8")));
    const audiences = [aud].flat().filter((each) => typeof each === "string");
    return typeof exp === "number" ? { audiences, endsMs: exp * 1000 } : undefined;
  } catch {
    return undefined;
  }
}
