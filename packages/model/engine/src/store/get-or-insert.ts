/** `Map.getOrInsertComputed`, which not all browsers that run the console have. */
export function getOrInsert<Key, Value>(
  map: Map<Key, Value>,
  key: Key,
  create: (key: Key) => Value,
): Value {
  const value = map.get(key) ?? create(key);
  map.set(key, value);
  return value;
}
