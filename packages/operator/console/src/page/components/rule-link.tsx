import { ViewLink } from "./view-link.tsx";

interface LinkProps {
  readonly name: string;
  /** The text, if it is not the name. */
  readonly title?: string;
}

/**
 * A link to a rule on its ruleset's page. `name` is `<ruleset>/<rule>`. Any other text, such as the
 * id of a deleted rule, is shown without a link.
 */
export function RuleLink({ name, title = name }: LinkProps) {
  const [, id, rule] = /^([^\s/]+)\/(.+)$/.exec(name) ?? [];
  if (id === undefined || rule === undefined) return <>{title}</>;
  return <ViewLink to={{ view: "rules", id, rule }}>{title}</ViewLink>;
}

/** A link to a ruleset's page. */
export function RulesetLink({ name, title = name }: LinkProps) {
  return <ViewLink to={{ view: "rules", id: name }}>{title}</ViewLink>;
}
