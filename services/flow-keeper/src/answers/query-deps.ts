import type { FlowContext } from "../context.ts";
import type { Drafts } from "../estate/drafts.ts";
import type { Estate } from "../estate/estate.ts";
import type { HostWords } from "../estate/host-words.ts";
import type { FlowLog } from "../pages/flow-log.ts";

/** Dependencies of the `flow.*` operations. */
export interface QueryDeps {
  readonly context: FlowContext;
  readonly drafts: Drafts;
  readonly estate: Estate;
  readonly log: FlowLog;
  readonly hosts: HostWords;
}
