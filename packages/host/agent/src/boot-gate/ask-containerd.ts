/**
 * Asks containerd how it sets up pods' networks, with the CRI's `Status` call. See
 * https://github.com/kubernetes/cri-api/blob/master/pkg/apis/runtime/v1/api.proto, and `ConfigResult` in
 * https://github.com/containerd/go-cni.
 */
import { connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { BinaryReader } from "@bufbuild/protobuf/wire";

export const CONTAINERD_SOCKET = "/run/containerd/containerd.sock";

const TIMEOUT_MS = 10_000;
/** A gRPC message starts with a flag and its length. */
const PREFIX_BYTES = 5;
/** `StatusRequest { verbose: true }`. */
const REQUEST = Buffer.from([0, 0, 0, 0, 2, 0x08, 1]);
/** The field `info` of `StatusResponse`, a map of strings. */
const INFO_FIELD = 2;
/** The gRPC status from a containerd that serves no kubelet, such as Docker's. */
const UNIMPLEMENTED = "12";

/** The CNI settings that a runtime has loaded. */
export interface RuntimeNetwork {
  readonly configDirectory: string;
  readonly binDirectories: readonly string[];
  /** The types of the plugins that it calls for a pod. */
  readonly plugins: readonly string[];
}

interface ConfigResult {
  readonly PluginConfDir?: string;
  readonly PluginDirs?: readonly string[];
  readonly Networks?: readonly {
    readonly Config?: { readonly Plugins?: readonly { readonly Network?: { type?: string } }[] };
  }[];
}

/** Resolves to undefined if no containerd serves pods at this socket. Rejects if one gives no answer. */
export async function askContainerd(socket: string): Promise<RuntimeNetwork | undefined> {
  const response = await callStatus(socket).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT" && error.code !== "ECONNREFUSED") throw error;
  });
  const text = response && readInfo(response, "cniconfig");
  if (!text) return undefined;
  const { PluginConfDir, PluginDirs, Networks }: ConfigResult = JSON.parse(text);
  const plugins = Networks?.flatMap(({ Config }) => Config?.Plugins ?? []) ?? [];
  return {
    configDirectory: PluginConfDir ?? "",
    binDirectories: PluginDirs ?? [],
    plugins: plugins.flatMap(({ Network }) => Network?.type ?? []),
  };
}

async function callStatus(socket: string): Promise<Uint8Array | undefined> {
  // Only the installer needs this module.
  const http2 = process.getBuiltinModule("node:http2");
  const session = http2.connect("http://localhost", { createConnection: () => connect(socket) });
  const failed = new Promise<never>((_, reject) => session.on("error", reject));
  try {
    const headers = {
      ":method": "POST",
      ":path": "/runtime.v1.RuntimeService/Status",
      "content-type": "application/grpc",
      te: "trailers",
    };
    const call = session.request(headers, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    let status: unknown;
    for (const event of ["response", "trailers"])
      call.on(event, (fields) => (status = fields["grpc-status"]));
    const body = await Promise.race([failed, buffer(call.end(REQUEST))]);
    if (status === UNIMPLEMENTED) return undefined;
    if (status !== "0") throw new Error(`containerd answered with the gRPC status ${status}`);
    return body.subarray(PREFIX_BYTES);
  } finally {
    session.destroy();
  }
}

function readInfo(response: Uint8Array, key: string): string | undefined {
  const reader = new BinaryReader(response);
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    if (field !== INFO_FIELD) {
      reader.skip(type);
      continue;
    }
    const entry = new BinaryReader(reader.bytes());
    const readString = () => entry.tag() && entry.string();
    if (readString() === key) return readString();
  }
  return undefined;
}
