/**
 * Memoizes `make` by object identity, in a WeakMap. Messages and what is derived from them are
 * immutable and shared between versions, so only the new parts of a version are computed.
 */
export function memoize<From extends object, Made>(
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
