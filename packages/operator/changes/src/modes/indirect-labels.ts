import { OperatorError } from "@ringwall/basics";
import { formatSelector, matches, type SelectorSpec, selectorTerms } from "@ringwall/labels";
import type { InventorySpec, ModeName } from "@ringwall/policy";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";

/**
 * An Inventory's selector does not see the labels that other selectors' Inventories set. Throws
 * OperatorError `refused` if a stored mode could miss a member for that reason. `isMissed` is true if
 * it would miss one now.
 */
export function refuseIndirectLabels(
  selecting: readonly InventorySpec[],
  selector: SelectorSpec,
  mode: ModeName,
  isMissed: boolean,
): void {
  const setters = selecting.flatMap((unit) => {
    const { labels = {} } = unit;
    const [set, others] = partition(selector, (key) => Object.hasOwn(labels, key));
    const isCause = matches(set, labels) && !areDisjoint(unit.selector ?? {}, others);
    return Object.keys(set).length > 0 ? [{ unit, set, others, isCause }] : [];
  });
  const setter = setters.find(({ isCause }) => isCause) ?? (isMissed ? setters[0] : undefined);
  if (setter === undefined) return;
  const { unit, set, others, isCause } = setter;
  const keys = selectorTerms(set).map(({ key }) => key);
  const direct = quoteShellWord(formatSelector({ ...unit.selector, ...others }));
  throw new OperatorError(
    "refused",
    `Inventory ${unit.name} sets the label ${keys[0]}, so a stored selector cannot use it; nothing was written`,
    {
      hint: isCause
        ? `select by the labels that it uses: ringwall mode ${direct} ${mode}`
        : "select by labels from a token, an import or `ringwall label`",
    },
  );
}

/** Splits a selector into the terms whose label's key passes the test, and the others. */
function partition(
  selector: SelectorSpec,
  test: (key: string) => boolean,
): [SelectorSpec, SelectorSpec] {
  const entries = Object.entries(selector);
  const passes = ([term, values]: (typeof entries)[number]) =>
    selectorTerms({ [term]: values }).some(({ key }) => test(key));
  return [
    Object.fromEntries(entries.filter(passes)),
    Object.fromEntries(entries.filter((entry) => !passes(entry))),
  ];
}

/** True if the selectors require different values of one label. */
function areDisjoint(a: SelectorSpec, b: SelectorSpec): boolean {
  const listed = (selector: SelectorSpec) =>
    selectorTerms(selector).filter(({ operator }) => operator === "in");
  return listed(a).some(({ key, values }) =>
    listed(b).some((term) => term.key === key && !term.values.some((it) => values.includes(it))),
  );
}
