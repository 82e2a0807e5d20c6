import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import {
  type ConnectionFlags,
  type JoinToken,
  KeyPair,
  type Login,
  transportSettings,
  withAuthority,
} from "@ringwall/keys";
import {
  type JoinRequest,
  JoinRequestSchema,
  type JoinResponse,
  JoinResponseSchema,
  SignedJoinSchema,
} from "@ringwall/wire";
import { BusError } from "../errors.ts";
import { asDenial, type BusLog, connectBus } from "./connect.ts";

/**
 * Interval at which the join request is resent. An answer may be lost, or a service still starting.
 */
const RESEND_INTERVAL_MS = 2000;
const DEADLINE_MS = 60_000;

/** Options of `joinHost`. */
export interface JoinOptions {
  readonly text: JoinToken;
  /** The workloads that the host asks to be authorized for. */
  readonly workloads: readonly string[];
  /** The Kubernetes service account token, if the host is a pod. */
  readonly podToken?: string;
  /** True if a node joins again after it was removed. The join then waits for its Node object. */
  readonly rejoins?: boolean;
  /** True if a disposable host returns after it was removed. `text` and `key` are then its own. */
  readonly returns?: boolean;
  /** True for a key rotation, where `text` holds the host's current key; default false. */
  readonly renews?: boolean;
  /** The CA and client certificate apply; the URL and credentials always come from `text`. */
  readonly flags?: ConnectionFlags;
  /** The remembered servers of a host that has joined before. */
  readonly serversFile?: string | undefined;
  /** The host's key; default a new one. Repeating a join with the same key is idempotent. */
  readonly key?: KeyPair;
  /** How long an outage of the control plane is retried, in milliseconds; default 60,000. */
  readonly timeoutMs?: number;
  readonly log?: BusLog;
  readonly signal?: AbortSignal;
}

/**
 * Joins with a token, or rotates the host's key. Generates a key pair whose private key never
 * leaves this host, and asks the control plane to authorize it for the workloads. Retries while the
 * control plane is unavailable. Throws BusError `denied` with the control plane's reason,
 * `timeout`, `closed` if `signal` aborts, and anything that `connectBus` throws.
 */
export async function joinHost(options: JoinOptions): Promise<Login> {
  const { text, workloads, renews = false, podToken = "", flags = {}, log, signal } = options;
  const { url, prefix } = text;
  const login = withAuthority(text.login, flags);
  const bus = await connectBus({
    ...transportSettings(flags),
    url,
    serversFile: options.serversFile,
    name: `${prefix}-join`,
    prefix,
    keys: () => login,
    endIfDenied: true,
    ...(log === undefined ? {} : { log }),
    ...(signal === undefined ? {} : { signal }),
  });
  const { key = KeyPair.create("user"), timeoutMs = DEADLINE_MS, rejoins = false } = options;
  const { ask, answer } = bus.names.enrol(login.key.publicKey);
  try {
    const answered = Promise.withResolvers<JoinResponse>();
    let outage = `no answer to the join request at ${url}; is the control plane running?`;
    bus.nc.subscribe(answer, {
      callback: (error, message) => {
        if (error !== null) {
          answered.reject(error);
          return;
        }
        const response = fromBinary(JoinResponseSchema, message.data);
        // Ignore answers to another host that is joining with the same token.
        if (response.key !== "" && response.key !== key.publicKey) return;
        if (response.error?.code === "unavailable") {
          outage = `${response.error.message} (unavailable); repeat the join later`;
        } else {
          answered.resolve(response);
        }
      },
    });
    const credential = options.returns ? login.token : "";
    const wish = { workloads: [...workloads], renews, podToken, rejoins, credential };
    const say = () => bus.nc.publish(ask, encodeSignedJoin(login.key, key, wish));
    // NATS closes the connection when the token expires, and then refuses the reconnect.
    void (async () => {
      for await (const status of bus.nc.status()) {
        const denial = status.type === "error" && asDenial(url, status.error);
        if (denial) answered.reject(denial);
      }
    })();
    say();
    const asking = setInterval(say, RESEND_INTERVAL_MS);
    const deadline = setTimeout(() => {
      answered.reject(new BusError("timeout", outage));
    }, timeoutMs);
    const abort = () => answered.reject(new BusError("closed", "the join was interrupted"));
    signal?.addEventListener("abort", abort);
    if (signal?.aborted) abort();
    const { error, credential: token } = await answered.promise.finally(() => {
      clearInterval(asking);
      clearTimeout(deadline);
      signal?.removeEventListener("abort", abort);
    });
    if (error !== undefined) throw new BusError("denied", `${error.message} (${error.code})`);
    return { key, token, authority: login.authority };
  } finally {
    await bus.close();
  }
}

function encodeSignedJoin(
  token: KeyPair,
  key: KeyPair,
  wish: Pick<JoinRequest, "workloads" | "renews" | "podToken" | "rejoins" | "credential">,
): Uint8Array {
  const request = toBinary(
    JoinRequestSchema,
    create(JoinRequestSchema, {
      token: token.publicKey,
      key: key.publicKey,
      ...wish,
      timeUnixMs: BigInt(Date.now()),
    }),
  );
  const signed = create(SignedJoinSchema, {
    request,
    tokenSignature: token.sign(request),
    keySignature: key.sign(request),
  });
  return toBinary(SignedJoinSchema, signed);
}
