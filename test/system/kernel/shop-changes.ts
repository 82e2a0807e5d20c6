import type { Configuration, EntrySpec, InventorySpec, RulesetSpec } from "@ringwall/policy";
import type { SeededRandom } from "@ringwall/testkit";

/** A changed configuration of the shop example, with a description of the change. */
export interface ShopChange {
  readonly what: string;
  readonly configuration: Configuration;
}

const PORTS = ["22", "5432", "6379", "8080", "8000-9000"];
const CIDRS = ["0.0.0.0/0", "::/0", "10.20.0.0/16", "10.20.1.0/24"];
const ROLES = ["web", "api", "cache", "db-primary"];

/** Applies one random, realistic change to the configuration. */
export function randomChange(configuration: Configuration, chance: SeededRandom): ShopChange {
  const { rulesets } = configuration;
  const at = chance.below(rulesets.length);
  const name = rulesets[at]?.name ?? "";
  const edit = (what: string, change: (ruleset: RulesetSpec) => RulesetSpec): ShopChange => ({
    what: `${what} ${name}`,
    configuration: {
      ...configuration,
      rulesets: rulesets.map((each, index) => (index === at ? change(each) : each)),
    },
  });
  const unit = (what: string, spec: Omit<InventorySpec, "name">): ShopChange => {
    const own = { name: `zz-${what}`, ...spec };
    const others = configuration.inventory.filter((each) => each.name !== own.name);
    return {
      what: `${what} ${JSON.stringify(spec)}`,
      configuration: { ...configuration, inventory: [...others, own] },
    };
  };
  const [role = "web", other = "api"] = chance.shuffled(ROLES);
  const port = PORTS[chance.below(5)] ?? "22";
  const entries: EntrySpec[] = [{ protocol: "tcp", ports: [port] }];
  const cidr = CIDRS[chance.below(4)] ?? "::/0";
  const added = { name: `for-${cidr}-${port}`, peers: [{ cidr }], entries };
  switch (chance.below(6)) {
    case 0:
      return edit("switch", (ruleset) => ({ ...ruleset, enabled: ruleset.enabled === false }));
    case 1:
      return edit(`let ${cidr} into`, (ruleset) => ({
        ...ruleset,
        // Admission refuses two rules of one name.
        rules: [...(ruleset.rules ?? []).filter((rule) => rule.name !== added.name), added],
      }));
    case 2:
      return edit("drop the first rule of", ({ rules = [], ...ruleset }) => ({
        ...ruleset,
        rules: rules.length > 1 ? rules.slice(1) : rules,
      }));
    case 3:
      return edit(`protect ${role} by`, (ruleset) => ({ ...ruleset, scope: { role: [role] } }));
    case 4:
      return unit("relabel", { selector: { role: [role] }, labels: { role: other } });
    default:
      return unit("mode", {
        selector: { role: [role] },
        mode: chance.happens(0.7) ? "enforced" : "visibility",
      });
  }
}
