/**
 * Gives what `make` made of an object for as long as that lives. Parts of canonical policies and of rulesets
 * never change and go on from one to the next, so a step compiles only what is new in it.
 */
export function madeOnce<From extends object, Made extends object | string>(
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
