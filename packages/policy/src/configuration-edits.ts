import type { Configuration } from "./model.ts";

/** The difference between a configuration and an earlier one. */
export interface ConfigurationEdits {
  /** The earlier configuration. The edits are ignored unless it is the engine's current one. */
  readonly since: Configuration;
  /** Old and new versions of every unit that may have changed. All other units are unchanged. */
  readonly before: Configuration;
  readonly after: Configuration;
}
