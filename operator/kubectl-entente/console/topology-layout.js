// Places connected nodes in columns, so that few edges cross and none runs through a node.

/** @import { Edge, Node } from './topology-graph.js' */

/** @typedef {{ id: string, layer: number, height: number, node?: Node, top: number }} Slot a node's place, or that where an edge passes a column */
/** @typedef {{ edge: Edge, points: { layer: number, y: number, passes: boolean }[] }} Line */

export const NODE_HEIGHT = 46;
const GAP = 12;
const PASSAGE = 10;
const SWEEPS = 6;

/**
 * Places the nodes of one connected group below `top`.
 * @param {Node[]} nodes
 * @param {Edge[]} edges edges between these nodes
 * @param {number} top
 * @returns {{ slots: Slot[], lines: Line[], bottom: number }}
 */
export function place(nodes, edges, top) {
  /** @type {Map<string, Slot>} */
  const slots = new Map(nodes.map((node) => [node.id, { id: node.id, layer: node.layer, height: NODE_HEIGHT, node, top }]));
  /** @type {Map<string, string[]>} */
  const beside = new Map();
  const connect = (/** @type {string} */ a, /** @type {string} */ b) => {
    beside.set(a, [...(beside.get(a) ?? []), b]);
    beside.set(b, [...(beside.get(b) ?? []), a]);
  };
  const ways = edges.map((edge, index) => {
    const way = [edge.from];
    const [from, to] = [layerOf(slots, edge.from), layerOf(slots, edge.to)];
    for (let layer = from + 1; layer < to; layer++) {
      const id = `passage/${index}/${layer}`;
      slots.set(id, { id, layer, height: PASSAGE, top });
      way.push(id);
    }
    way.push(edge.to);
    if (from !== to) for (const [position, id] of way.slice(1).entries()) connect(/** @type {string} */ (way[position]), id);
    return { edge, way };
  });

  const columns = [0, 1, 2, 3].map((layer) => [...slots.values()].filter((slot) => slot.layer === layer));
  for (let sweep = 0; sweep < SWEEPS; sweep++) {
    const order = sweep % 2 === 0 ? columns : [...columns].reverse();
    for (const column of order) arrange(column, slots, beside, top, sweep > 0);
  }
  const highest = Math.min(...[...slots.values()].map((slot) => slot.top));
  for (const slot of slots.values()) slot.top += top - highest;

  const lines = ways.map(({ edge, way }) => ({
    edge,
    points: way.flatMap((id) => {
      const slot = slots.get(id);
      return slot ? [{ layer: slot.layer, y: slot.top + slot.height / 2, passes: !slot.node }] : [];
    }),
  }));
  const all = [...slots.values()];
  return { slots: all.filter((slot) => slot.node), lines, bottom: Math.max(...all.map((slot) => slot.top + slot.height)) };
}

/**
 * @param {Map<string, Slot>} slots
 * @param {string} id
 */
const layerOf = (slots, id) => slots.get(id)?.layer ?? 0;

/**
 * Sorts a column by where its neighbours are, and moves each slot as near to them as the others let it.
 * @param {Slot[]} column
 * @param {Map<string, Slot>} slots
 * @param {Map<string, string[]>} beside
 * @param {number} top
 * @param {boolean} sort
 */
function arrange(column, slots, beside, top, sort) {
  const wanted = new Map(column.map((slot) => [slot, middle(slot, slots, beside)]));
  const want = (/** @type {Slot} */ slot) => wanted.get(slot) ?? slot.top + slot.height / 2;
  if (sort) column.sort((a, b) => want(a) - want(b));
  let free = -Infinity;
  let error = 0;
  for (const slot of column) {
    const ideal = sort ? want(slot) - slot.height / 2 : top;
    slot.top = Math.max(ideal, free);
    error += slot.top - ideal;
    free = slot.top + slot.height + GAP;
  }
  // Pushing only downwards would make the column sag.
  if (sort) for (const slot of column) slot.top -= error / column.length;
}

/**
 * @param {Slot} slot
 * @param {Map<string, Slot>} slots
 * @param {Map<string, string[]>} beside
 */
function middle(slot, slots, beside) {
  const others = (beside.get(slot.id) ?? []).flatMap((id) => slots.get(id) ?? []);
  if (others.length === 0) return undefined;
  return others.reduce((sum, other) => sum + other.top + other.height / 2, 0) / others.length;
}
