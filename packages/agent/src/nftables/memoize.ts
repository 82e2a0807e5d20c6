/**
 * Memoizes `make` by object identity, in a WeakMap. Parts of canonical policies and rulesets are
 * immutable and shared between versions, so an incremental update compiles only the new parts.
 */
export function memoize<From extends object, Made extends object | string>(
  make: (from: From) => Made,
): (from: From) => Made {
  const known = new WeakMap<From, Made>();
  return (from) => {
    let made = known.get(from);
    if (made === undefined) {
      made = make(from);
      known.set(from, made);
    }
    return made;
  };
}
