// What the page decides without a browser: states, connections, places in the graph.

import assert from 'node:assert/strict';
import { connect, pick } from '../page/topology-graph.js';
import { worstFirst } from '../page/health.js';
import { place } from '../page/topology-layout.js';
import { backlog, manyQueues, object, shop } from './objects.js';

/** @import { Item } from '../page/types.d.ts' */
/** @import { KubeObject } from './objects.js' */

/**
 * Returns an object as the server sends it.
 * @param {KubeObject} object
 * @param {string[]} levels those of its findings
 */
const item = (object, levels = []) =>
  /** @type {Item} */ (
    /** @type {unknown} */ ({ ...object, findings: levels.map((level) => ({ level, message: level, remedy: null })) })
  );

/** @type {[string, () => void][]} */
export const pureTests = [
  ['a state says how urgent an object is', states],
  ['every way that a message can take is a connection', connections],
  ['of many connected objects the most urgent are drawn', choice],
  ['no node covers another one or a line that passes', places],
];

function states() {
  const found = (/** @type {string} */ name, /** @type {string[]} */ ...levels) =>
    item(object('Queue', `shop/${name}`, {}, { backlog: backlog(5) }), levels);
  const objects = [
    found('a'),
    found('b', 'working'),
    found('c', 'broken', 'attention'),
    found('d', 'atRisk'),
    found('e', 'attention'),
  ];
  const broker = item(object('Broker', 'messaging/main'), ['broken']);
  assert.deepEqual(
    [...objects, broker].toSorted(worstFirst).map(({ metadata }) => metadata.name),
    ['main', 'c', 'd', 'e', 'b', 'a'],
    'a Broker comes before what it causes',
  );
}

function connections() {
  const { edges } = connect(shop().map((object) => item(object)));
  const known = new Set(
    edges.map(({ from, how, to, detail }) => [from.slice(0, -2), how, to.slice(0, -2), detail].filter(Boolean).join(' ')),
  );
  for (const expected of [
    'Client/shop/order-service sends Topic/shop/orders',
    'Topic/shop/orders copies Queue/shop/audit amount >= 1000',
    "Topic/shop/orders subscribes Subscription/billing/invoices country IN ('NL', 'BE') AND amount >= 100",
    'Subscription/billing/invoices receives Client/billing/invoice-service',
    'Subscription/billing/invoices scales Workload/billing/Deployment/invoicing',
    'ServiceContract/shop/parcels subscribes Subscription/tracking/parcels v1 delivered',
  ]) {
    assert.ok(known.delete(expected), `${expected} is missing in\n${[...known].join('\n')}`);
  }
}

function choice() {
  const subscriptions = Array.from({ length: 1000 }, (_, index) =>
    object('Subscription', `shop/s${index}`, { topicRef: { name: 'orders' } }, { backlog: backlog(index === 700 ? 9 : 0) }),
  );
  const graph = connect([object('Topic', 'shop/orders'), ...subscriptions].map((object) => item(object)));
  const first = [...graph.nodes.values()].sort((a, b) => (a.item && b.item ? worstFirst(a.item, b.item) : 0));
  const groups = pick(graph, first, 60);
  assert.deepEqual(
    groups.map((group) => group.length),
    [60],
  );
  assert.equal(groups[0]?.[0]?.name, 's700');
  assert.equal(groups[0]?.[1]?.name, 'orders');
}

function places() {
  const { nodes, edges } = connect([...shop(), ...manyQueues(5)].map((object) => item(object)));
  const { slots, lines } = place([...nodes.values()], edges, 10);
  assert.equal(slots.length, nodes.size);
  const boxes = slots.map(({ layer, top, height }) => ({ layer, top, bottom: top + height }));
  const passing = lines
    .flatMap(({ points }) => points.filter(({ passes }) => passes))
    .map(({ layer, y }) => ({ layer, top: y, bottom: y }));
  assert.ok(passing.length > 0);
  for (const [index, box] of boxes.entries()) {
    assert.ok(box.top >= 9.99);
    for (const other of [...boxes.slice(index + 1), ...passing]) {
      assert.ok(other.layer !== box.layer || other.bottom <= box.top || other.top >= box.bottom, JSON.stringify([box, other]));
    }
  }
}
