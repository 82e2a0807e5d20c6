import { flagOf, SHARED_FLAGS, SHARED_OPTION_NAMES, variableOf } from "@ringwall/console-server";
import { Option } from "commander";

/** Returns the options that `ringwall console` and `ringwall server init` have in common. */
export function sharedOptions(): Option[] {
  return SHARED_OPTION_NAMES.map((name) => {
    const [value, help] = SHARED_FLAGS[name];
    return new Option(`${flagOf(name)} <${value}>`, help)
      .env(variableOf(name))
      .helpGroup("Shared console:");
  });
}
