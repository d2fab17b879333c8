// How objects are connected: who sends to what, what gets copies, who receives.

import { keyOf } from './store.js';

/** @import { Item, Kind } from './types.d.ts' */

/** Senders, what takes messages in, what keeps them, receivers. @typedef {0 | 1 | 2 | 3} Layer */
/** @typedef {'sends' | 'subscribes' | 'copies' | 'dead letters' | 'receives' | 'scales'} How */
/**
 * One side of an object. A Client that sends and receives is two nodes, so that messages run from left to right.
 * @typedef {{ id: string, key: string, kind: Kind | 'Workload', namespace: string, name: string, layer: Layer, item?: Item }} Node
 */
/** @typedef {{ from: string, to: string, how: How, detail: string }} Edge */
/** @typedef {{ nodes: Map<string, Node>, edges: Edge[] }} Graph */

/** @type {Record<Exclude<Kind, 'Client' | 'Broker'>, Layer>} */
const LAYERS = { Topic: 1, ServiceContract: 1, Queue: 2, Subscription: 2 };

/** @param {Iterable<Item>} items */
export function connect(items) {
  /** @type {Graph} */
  const graph = { nodes: new Map(), edges: [] };
  const all = [...items];
  for (const item of all) {
    if (item.kind !== 'Client' && item.kind !== 'Broker') add(graph, item.kind, item.metadata, LAYERS[item.kind], item);
  }
  for (const item of all) connectItem(graph, item);
  return graph;
}

/**
 * Adds a node unless it is there. What is only referred to is a node without an item: it does not exist, or may not be read.
 * @param {Graph} graph
 * @param {Node['kind']} kind
 * @param {{ namespace?: string, name: string }} place
 * @param {Layer} layer
 * @param {Item} [item]
 */
function add(graph, kind, { namespace = '', name }, layer, item) {
  const key = `${kind}/${namespace}/${name}`;
  const id = `${key}/${layer}`;
  if (!graph.nodes.has(id)) graph.nodes.set(id, { id, key, kind, namespace, name, layer, item });
  return id;
}

/**
 * @param {Graph} graph
 * @param {Item} item
 */
function connectItem(graph, item) {
  const namespace = item.metadata.namespace ?? '';
  const edge = (/** @type {string} */ from, /** @type {How} */ how, /** @type {string} */ to, detail = '') => {
    graph.edges.push({ from, to, how, detail });
  };
  /** Refers to another object; to one of the same namespace where none is named. */
  const other = (/** @type {keyof typeof LAYERS} */ kind, /** @type {{ namespace?: string, name: string }} */ ref) =>
    add(graph, kind, { namespace: ref.namespace ?? namespace, name: ref.name }, LAYERS[kind]);

  if (item.kind === 'Client') {
    for (const { queueRef, topicRef, subscriptionRef, contractRef, verbs } of item.spec.access ?? []) {
      const target = queueRef
        ? other('Queue', queueRef)
        : topicRef
          ? other('Topic', topicRef)
          : subscriptionRef
            ? other('Subscription', subscriptionRef)
            : contractRef
              ? other('ServiceContract', contractRef)
              : undefined;
      if (!target) continue;
      const detail = contractRef ? `${contractRef.version} ${contractRef.operation}` : '';
      if (verbs.includes('Send')) edge(add(graph, 'Client', item.metadata, 0, item), 'sends', target, detail);
      if (verbs.some((verb) => verb !== 'Send')) edge(target, 'receives', add(graph, 'Client', item.metadata, 3, item));
    }
    return;
  }
  if (item.kind === 'Broker' || item.kind === 'ServiceContract') return;

  const id = `${keyOf(item)}/${LAYERS[item.kind]}`;
  if (item.kind !== 'Subscription') {
    for (const tap of item.spec.taps ?? []) edge(id, 'copies', other('Queue', tap.queueRef), tap.filter);
  }
  if (item.kind === 'Topic') return;
  const { deadLetter, scaling } = item.spec;
  if (deadLetter?.queueRef) edge(id, 'dead letters', other('Queue', deadLetter.queueRef));
  if (scaling) {
    const { kind = 'Deployment', name } = scaling.targetRef;
    edge(id, 'scales', add(graph, 'Workload', { namespace, name: `${kind}/${name}` }, 3));
  }
  if (item.kind === 'Queue') return;
  const { topicRef, contractRef, filter } = item.spec;
  if (topicRef) edge(other('Topic', topicRef), 'subscribes', id, filterText(filter));
  if (contractRef)
    edge(other('ServiceContract', contractRef), 'subscribes', id, `${contractRef.version} ${contractRef.operation}`);
}

/** @param {import('./types.d.ts').Subscription['spec']['filter']} filter */
function filterText(filter) {
  if (filter?.properties)
    return Object.entries(filter.properties)
      .map(([name, value]) => `${name} = ${value}`)
      .join(', ');
  return filter?.sql ?? (filter?.subject ? `subject ${filter.subject}` : '');
}

/**
 * Chooses what is drawn: from each of the first nodes along its connections, until there are enough. Whatever is connected stays together.
 * @param {Graph} graph
 * @param {Node[]} first the nodes to begin with, the most important first
 * @param {number} enough
 * @returns {Node[][]} connected nodes, together
 */
export function pick(graph, first, enough) {
  const neighbours = neighboursOf(graph);
  const rank = new Map(first.map((node, index) => [node.id, index]));
  const importance = (/** @type {string} */ id) => rank.get(id) ?? Infinity;
  /** @type {Set<string>} */
  const taken = new Set();
  const groups = [];
  for (const start of first) {
    if (taken.size >= enough) break;
    if (taken.has(start.id)) continue;
    const group = [start.id];
    taken.add(start.id);
    for (let next = 0; next < group.length && taken.size < enough; next++) {
      const beside = [...(neighbours.get(/** @type {string} */ (group[next])) ?? [])].filter((id) => !taken.has(id));
      beside.sort((a, b) => importance(a) - importance(b) || 0);
      for (const id of beside.slice(0, enough - taken.size)) {
        taken.add(id);
        group.push(id);
      }
    }
    groups.push(group.flatMap((id) => graph.nodes.get(id) ?? []));
  }
  return groups;
}

/**
 * Returns the nodes beside each node.
 * @param {Graph} graph
 */
export function neighboursOf({ edges }) {
  /** @type {Map<string, Set<string>>} */
  const neighbours = new Map();
  const note = (/** @type {string} */ a, /** @type {string} */ b) => {
    const known = neighbours.get(a);
    if (known) known.add(b);
    else neighbours.set(a, new Set([b]));
  };
  for (const { from, to } of edges) {
    note(from, to);
    note(to, from);
  }
  return neighbours;
}
