/** Memoizes `make` by the object identity of its argument. */
export function memoizeByIdentity<Part extends object, Value>(make: (part: Part) => Value) {
  const known = new WeakMap<Part, Value>();
  return (part: Part): Value => {
    const found = known.get(part);
    if (found !== undefined) return found;
    const value = make(part);
    known.set(part, value);
    return value;
  };
}
