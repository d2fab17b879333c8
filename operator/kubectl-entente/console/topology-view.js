// Who sends to whom: connected objects from left to right, the most urgent first.

import { h } from './vendor/preact.mjs';
import { MEANINGS, Drawing, NodeLink } from './topology-drawing.js';
import { count, counted } from './format.js';
import { connect, neighboursOf, pick } from './topology-graph.js';
import { LEVELS, WORDS, levelOf, worstFirst } from './health.js';
import { to } from './route.js';
import { keyOf } from './store.js';

/** @import { Item } from './types.d.ts' */
/** @import { Edge, Graph, Node } from './topology-graph.js' */
/** @import { Route } from './route.js' */
/** @import { ViewProps } from './shell.js' */

const STEP = 60;
/** The most namespaces that are listed at first. */
const NAMESPACES = 12;
/** @param {ViewProps} props */
export function Topology({ store, route, items }) {
  const graph = connect(store.objects.values());
  const wanted = new Set(items.map(keyOf));
  const order = new Map(items.toSorted(worstFirst).map((item, index) => [keyOf(item), index]));
  const rank = (/** @type {Node} */ node) => order.get(node.key) ?? Infinity;
  const neighbours = neighboursOf(graph);
  const connected = (/** @type {Node} */ node) => neighbours.has(node.id);
  const first = [...graph.nodes.values()].filter((node) => wanted.has(node.key)).sort((a, b) => rank(a) - rank(b));
  const groups = pick(graph, first.filter(connected), route.limit || STEP);
  const alone = first.filter((node) => !connected(node));
  const drawn = new Set(groups.flat().map((node) => node.id));
  const missing = first.filter((node) => connected(node) && !drawn.has(node.id)).length;
  const edges = graph.edges.filter(({ from, to: target }) => drawn.has(from) && drawn.has(target));

  return h(
    'div',
    null,
    !route.namespace && h(Namespaces, { route, items }),
    groups.length > 0
      ? h(Drawing, { route, graph, groups, edges, neighbours })
      : h('p', { class: 'empty' }, 'No object here is connected with another one: no Client, Subscription or tap refers to it.'),
    missing > 0 &&
      h(
        'p',
        { class: 'more' },
        `${counted(missing, 'connected object')} not drawn. Search, choose a namespace, or `,
        h('a', { href: to(route, { limit: (route.limit || STEP) + STEP }) }, 'draw more'),
      ),
    h(Table, { route, graph, edges }),
    alone.length > 0 &&
      h(
        'section',
        { class: 'alone' },
        h('h2', null, `Not connected (${count(alone.length)})`),
        h(
          'ul',
          null,
          alone.slice(0, STEP).map((node) => h('li', { key: node.id }, h(NodeLink, { route, node, hidden: 0 }))),
        ),
        alone.length > STEP &&
          h(
            'p',
            { class: 'more' },
            `The ${STEP} most urgent are shown. `,
            h('a', { href: to(route, { view: 'objects', limit: 0 }) }, 'All are in the table'),
          ),
      ),
  );
}

/**
 * Lists namespaces with what is wrong in them. Choosing one leaves its objects alone.
 * @param {{ route: Route, items: Item[] }} props
 */
function Namespaces({ route, items }) {
  /** @type {Map<string, Item[]>} */
  const namespaces = new Map();
  for (const item of items) {
    const name = item.metadata.namespace ?? '';
    const known = namespaces.get(name);
    if (known) known.push(item);
    else namespaces.set(name, [item]);
  }
  if (namespaces.size < 2) return null;
  const judged = [...namespaces].map(([name, own]) => {
    const levels = LEVELS.map((level) => own.filter((item) => levelOf(item) === level).length);
    const worst = levels.findIndex((number) => number > 0);
    return {
      name,
      all: own.length,
      level: LEVELS[worst] ?? 'fine',
      number: levels[worst] ?? 0,
      weight: worst * 1e6 - (levels[worst] ?? 0),
    };
  });
  judged.sort((a, b) => a.weight - b.weight);
  const rest = judged.length - NAMESPACES;
  return h(
    'section',
    { class: 'namespaces' },
    h('h2', null, 'Namespaces'),
    h(
      'ul',
      null,
      judged
        .slice(0, NAMESPACES)
        .map(({ name, all, level, number }) =>
          h(
            'li',
            { key: name },
            h(
              'a',
              { href: to(route, { namespace: name, limit: 0 }) },
              h('b', null, name),
              h(
                'span',
                { class: `state ${level}` },
                level === 'fine' ? `${count(all)} fine` : `${WORDS[level]}: ${count(number)} of ${count(all)}`,
              ),
            ),
          ),
        ),
      rest > 0 && h('li', { class: 'rest' }, `and ${count(rest)} more, in the list above`),
    ),
  );
}

/** @param {{ route: Route, graph: Graph, edges: Edge[] }} props */
function Table({ route, graph, edges }) {
  if (edges.length === 0) return null;
  const cell = (/** @type {string} */ id) => {
    const node = graph.nodes.get(id);
    if (!node || node.kind === 'Workload') return node?.name;
    return h('a', { href: to(route, { show: node.key }) }, `${node.namespace}/${node.name}`);
  };
  return h(
    'details',
    { class: 'table' },
    h('summary', null, `The same as a table (${counted(edges.length, 'connection')})`),
    h(
      'table',
      null,
      h(
        'thead',
        null,
        h(
          'tr',
          null,
          ['From', 'Connection', 'To', 'Filter or version'].map((title) => h('th', { key: title, scope: 'col' }, title)),
        ),
      ),
      h(
        'tbody',
        null,
        edges.map((edge) =>
          h(
            'tr',
            { key: `${edge.from} ${edge.how} ${edge.to} ${edge.detail}` },
            h('td', null, cell(edge.from)),
            h('td', null, MEANINGS[edge.how]),
            h('td', null, cell(edge.to)),
            h('td', null, edge.detail && h('code', null, edge.detail)),
          ),
        ),
      ),
    ),
  );
}
