import { ViewLink } from "./view-link.tsx";

/**
 * A link to a rule on its ruleset's page. `name` is `<ruleset>/<rule>`. Any other text, such as the
 * id of a deleted rule, is shown without a link.
 */
export function RuleLink({ name }: { readonly name: string }) {
  const [, id, rule] = /^([^\s/]+)\/(.+)$/.exec(name) ?? [];
  if (id === undefined || rule === undefined) return <>{name}</>;
  return <ViewLink to={{ view: "rules", id, rule }}>{name}</ViewLink>;
}

/** A link to a ruleset's page. */
export function RulesetLink({ name }: { readonly name: string }) {
  return <ViewLink to={{ view: "rules", id: name }}>{name}</ViewLink>;
}
