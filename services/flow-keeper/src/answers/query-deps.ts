import type { FlowContext } from "../context.ts";
import type { Drafts } from "../estate/drafts.ts";
import type { HostStatuses } from "../estate/host-statuses.ts";
import type { RegistryView } from "../estate/registry-view.ts";
import type { FlowLog } from "../pages/flow-log.ts";

/** Dependencies of the `flow.*` operations. */
export interface QueryDeps {
  readonly context: FlowContext;
  readonly drafts: Drafts;
  readonly estate: RegistryView;
  readonly log: FlowLog;
  readonly hosts: HostStatuses;
}
