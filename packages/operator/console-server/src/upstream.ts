import type { Bus } from "@ringwall/bus/client";
import type { ByteOperator } from "@ringwall/client";

/** The connection to the control plane, to which the server forwards the page's calls. */
export type Upstream = ByteOperator & { readonly bus: Bus };
