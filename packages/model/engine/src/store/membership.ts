import { Column } from "./column.ts";
import { IntLists } from "./int-lists.ts";

/** The list id of an item that is in no list. */
export const NO_LIST = -1;

/**
 * A many-to-one relation from items to lists, indexed in both directions. Moving an item takes
 * constant time.
 */
export class Membership {
  /** Each item's list id, plus 1. `#place` is the item's position in that list. */
  readonly #listOf = new Column();
  readonly #place = new Column();
  readonly #members = new IntLists("in heads");

  /** The list that an item is in. */
  of(item: number): number {
    return this.#listOf.at(item) - 1;
  }

  /** Number of items in a list. */
  count(list: number): number {
    return this.#members.length(list);
  }

  /** One of the items in a list. */
  at(list: number, index: number): number {
    return this.#members.at(list, index);
  }

  /** Moves an item to another list, or out of all lists with `NO_LIST`. */
  move(item: number, list: number): void {
    const before = this.of(item);
    if (before !== NO_LIST) {
      const place = this.#place.at(item);
      this.#place.put(this.#members.swapOut(before, place), place);
      if (this.#members.length(before) === 0) this.#members.clear(before);
    }
    this.#listOf.put(item, list + 1);
    if (list !== NO_LIST) this.#place.put(item, this.#members.push(list, item));
  }
}
