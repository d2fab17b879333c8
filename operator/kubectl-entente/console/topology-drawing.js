// Draws connected objects from left to right.

import { h } from './vendor/preact.mjs';
import { compact } from './format.js';
import { WORDS, backlog, levelOf } from './health.js';
import { NODE_HEIGHT, place } from './topology-layout.js';
import { KINDS } from './parts.js';
import { to } from './route.js';
import { moveFocus } from './topology-keyboard.js';

/** @import { Edge, Graph, How, Node } from './topology-graph.js' */
/** @import { Line } from './topology-layout.js' */
/** @import { Route } from './route.js' */

/** The narrowest and the widest node. */
const [NARROW, WIDE] = [150, 260];
/** Space between columns, as a part of a node's width. */
const SPACE = 0.3;
const TITLES = ['Senders', 'Topics and contracts', 'Queues and Subscriptions', 'Receivers'];

/** @type {Record<How, string>} */
export const MEANINGS = {
  sends: 'sends',
  subscribes: 'subscribes',
  copies: 'tap: a copy',
  'dead letters': 'dead letters',
  receives: 'receives',
  scales: 'scales',
};

/** @param {{ route: Route, graph: Graph, groups: Node[][], edges: Edge[], neighbours: Map<string, Set<string>> }} props */
export function Drawing({ route, graph, groups, edges, neighbours }) {
  let top = 0;
  const placed = groups.map((nodes) => {
    const ids = new Set(nodes.map((node) => node.id));
    const group = place(
      nodes,
      edges.filter((edge) => ids.has(edge.from)),
      top,
    );
    top = group.bottom + 26;
    return group;
  });
  const drawn = new Set(groups.flat().map((node) => node.id));
  const hidden = (/** @type {Node} */ node) => [...(neighbours.get(node.id) ?? [])].filter((id) => !drawn.has(id)).length;
  const lines = placed.flatMap((group) => group.lines);
  const chosen = (/** @type {Edge} */ edge) => [edge.from, edge.to].some((id) => graph.nodes.get(id)?.key === route.show);
  const hows = /** @type {How[]} */ (Object.keys(MEANINGS)).filter((how) => edges.some((edge) => edge.how === how));
  const node = nodeWidth(route);
  const width = x(3, node) + node;
  return h(
    'section',
    { class: 'graph', 'aria-label': 'Graph of connected objects' },
    h(
      'div',
      {
        class: 'scroll',
        tabIndex: 0,
        role: 'group',
        'aria-label': 'Graph',
        onKeyDown: (/** @type {KeyboardEvent} */ event) => moveFocus(event, edges),
      },
      h(
        'div',
        { class: 'canvas', style: { width: `${width}px`, height: `${top + 34}px` } },
        h(
          'svg',
          { width, height: top, 'aria-hidden': 'true' },
          lines.map((line) =>
            h('path', {
              key: `${line.edge.from} ${line.edge.how} ${line.edge.to} ${line.edge.detail}`,
              class: `${line.edge.how.replace(' ', '-')}${chosen(line.edge) ? ' chosen' : ''}`,
              d: curve(line, node),
            }),
          ),
        ),
        TITLES.map((title, layer) =>
          h(
            'div',
            { key: title, class: 'layer', style: { left: `${x(layer, node)}px`, width: `${node}px` } },
            h('h2', null, title),
            h(
              'ul',
              null,
              placed
                .flatMap((group) => group.slots)
                .filter((slot) => slot.layer === layer)
                .map(
                  (slot) =>
                    slot.node &&
                    h(
                      'li',
                      { key: slot.id, style: { top: `${slot.top}px`, height: `${NODE_HEIGHT}px` } },
                      h(NodeLink, { route, node: slot.node, hidden: hidden(slot.node) }),
                    ),
                ),
            ),
          ),
        ),
      ),
    ),
    h(
      'p',
      { class: 'legend' },
      hows.map((how) => h('span', { key: how, class: how.replace(' ', '-') }, MEANINGS[how])),
      h('span', { class: 'hint' }, 'Arrow keys follow the connections.'),
    ),
  );
}

/**
 * Returns how wide nodes are, so that the columns fill the window.
 * @param {Route} route
 */
function nodeWidth(route) {
  const beside = route.show && innerWidth > 900 ? 416 : 0;
  return Math.round(Math.min(WIDE, Math.max(NARROW, (Math.min(innerWidth, 1560) - 56 - beside) / (4 + 3 * SPACE))));
}

/**
 * @param {number} layer
 * @param {number} width
 */
const x = (layer, width) => Math.round(layer * width * (1 + SPACE));

/**
 * @param {Line} line
 * @param {number} width
 */
function curve({ points }, width) {
  const [first, ...rest] = points;
  const space = (width * SPACE) / 2;
  if (!first) return '';
  let at = { x: x(first.layer, width) + width, y: first.y };
  let path = `M${at.x} ${at.y}`;
  for (const point of rest) {
    // Within a column an edge leaves and comes back on the right.
    const end = { x: x(point.layer, width) + (point.layer === first.layer ? width : 0), y: point.y };
    const bend = point.layer === first.layer ? [at.x + space, end.x + space] : [at.x + space, end.x - space];
    path += `C${bend[0]} ${at.y} ${bend[1]} ${end.y} ${end.x} ${end.y}`;
    at = point.passes ? { x: end.x + width, y: end.y } : end;
    if (point.passes) path += `H${at.x}`;
  }
  return path;
}

/** @param {{ route: Route, node: Node, hidden: number }} props */
export function NodeLink({ route, node, hidden }) {
  const { item } = node;
  const messages = item && backlog(item);
  const level = item ? levelOf(item) : undefined;
  const numbers =
    level === 'broken'
      ? []
      : [
          messages && messages.ready > 0 && `${compact(messages.ready)} waiting`,
          messages && messages.deadLettered > 0 && `${compact(messages.deadLettered)} dead`,
          hidden > 0 && `+${compact(hidden)} connected`,
        ].filter(Boolean);
  const text = [
    h('span', { class: 'name' }, node.name),
    h(
      'span',
      { class: 'small' },
      node.kind === 'Workload'
        ? `scaled in ${node.namespace}`
        : numbers.length > 0
          ? numbers.join(', ')
          : item
            ? (item.findings[0]?.message ?? `${KINDS[node.kind]} in ${node.namespace}`)
            : 'missing, or hidden from you',
    ),
    level && level !== 'fine' && h('span', { class: 'visually-hidden' }, `, ${WORDS[level]}`),
  ];
  const title = [`${node.namespace}/${node.name}`, ...(item?.findings ?? []).map(({ message }) => message)].join('\n');
  if (node.kind === 'Workload') return h('span', { class: 'node workload', title }, text);
  return h(
    'a',
    {
      class: `node ${level ?? 'absent'}`,
      title,
      'data-key': node.key,
      'data-id': node.id,
      href: to(route, { show: node.key }),
      'aria-current': route.show === node.key ? 'true' : undefined,
    },
    text,
  );
}
