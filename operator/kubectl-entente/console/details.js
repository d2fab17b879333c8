// Everything that the page knows of one object.

import { h } from './vendor/preact.mjs';
import { Chart } from './chart.js';
import { Decisions } from './autoscaling-decisions.js';
import { count, exact, relative } from './format.js';
import { connect } from './topology-graph.js';
import { backlog, levelOf } from './health.js';
import { KINDS, State } from './parts.js';
import { to } from './route.js';

/** @import { Item } from './types.d.ts' */
/** @import { Route } from './route.js' */
/** @import { Store } from './store.js' */

/** @param {{ store: Store, route: Route }} props */
export function Details({ store, route }) {
  const item = store.objects.get(route.show);
  const [kind = '', namespace = '', ...name] = route.show.split('/');
  return h(
    'aside',
    { 'aria-labelledby': 'details' },
    h('a', { class: 'close', href: to(route, { show: '' }) }, 'Close'),
    h('h2', { id: 'details', tabIndex: -1 }, name.join('/') || route.show),
    h('p', { class: 'place' }, `${KINDS[/** @type {Item['kind']} */ (kind)] ?? kind} in ${namespace}`),
    item ? h(Known, { store, route, item }) : h('p', null, 'It does not exist, or you may not read it.'),
    h(Connections, { store, route }),
  );
}

/** @param {{ store: Store, route: Route, item: Item }} props */
function Known({ store, route, item }) {
  const samples = store.samples.get(route.show) ?? [];
  const scaling = item.kind === 'Queue' || item.kind === 'Subscription' ? item.status?.scaling : undefined;
  const resource = `${item.kind.toLowerCase()}.entente.dev ${item.metadata.name}`;
  return h(
    'div',
    null,
    h('p', null, h(State, { level: levelOf(item) })),
    item.findings.length > 0 &&
      h(
        'ul',
        { class: 'problems' },
        item.findings.map(({ message, remedy }) =>
          h(
            'li',
            { key: message },
            message,
            remedy && h(remedy.startsWith('kubectl') ? 'code' : 'span', { class: 'remedy' }, remedy),
          ),
        ),
      ),
    h(
      'dl',
      null,
      facts(item).map(([name, value]) => h('div', { key: name }, h('dt', null, name), h('dd', null, value))),
    ),
    samples.length > 0 &&
      h(Chart, {
        title: 'Messages',
        samples,
        since: store.since,
        series: [
          { name: 'waiting', className: 'waiting', value: (sample) => sample.ready },
          { name: 'unacknowledged', className: 'unacknowledged', value: (sample) => sample.unacknowledged },
          { name: 'dead', className: 'dead', value: (sample) => sample.dead },
        ],
      }),
    scaling &&
      h(Chart, {
        title: 'Consumers',
        samples,
        since: store.since,
        series: [
          { name: 'replicas wanted', className: 'replicas', value: (sample) => sample.replicas },
          { name: 'connected', className: 'consumers', value: (sample) => sample.consumers },
        ],
      }),
    samples.length > 0 && h('p', { class: 'hint' }, 'Lines begin when this page was opened. Longer ones are in your metrics.'),
    scaling && h(Decisions, { scaling, decisions: store.decisions.get(route.show) ?? [] }),
    h(Conditions, { item }),
    h('h3', null, 'In the terminal'),
    h('pre', null, `kubectl -n ${item.metadata.namespace} describe ${resource}`),
  );
}

/**
 * @param {Item} item
 * @returns {[string, string][]}
 */
function facts(item) {
  const messages = backlog(item);
  /** @type {[string, string | undefined][]} */
  const all = [['Broker', item.status?.broker]];
  if (messages) {
    all.push(
      ['Waiting', count(messages.ready)],
      ['Unacknowledged', count(messages.unacknowledged)],
      ['Waiting for a retry', messages.delayed ? count(messages.delayed) : undefined],
      ['Dead letters', count(messages.deadLettered)],
      ['Consumers', count(messages.consumers)],
      ['Last change seen', relative(messages.observedAt)],
    );
  }
  if (item.kind === 'Queue')
    all.push(['Type', item.spec.type], ['Partitions', item.spec.partitions && count(item.spec.partitions.count)]);
  if (item.kind === 'Queue' || item.kind === 'Subscription') {
    all.push(
      ['Takes at most', item.spec.maxLength ? `${count(item.spec.maxLength)} messages` : undefined],
      ['Leader', item.status?.leader && podOf(item.status.leader)],
      ['Nodes that may still fail', item.status?.failuresSurvived?.toString()],
    );
  }
  if (item.kind === 'Topic')
    all.push(['Subscriptions', count(item.status?.subscriptions)], ['Messages that nobody wants', item.spec.unrouted]);
  if (item.kind === 'Broker') {
    const alarms = item.status?.nodes?.flatMap((node) => (node.alarms ?? []).map((alarm) => `${alarm} on ${node.name}`)) ?? [];
    all.push(
      ['Nodes that run', item.status?.readyNodes],
      ['Nodes that may still fail', item.status?.failuresSurvived?.toString()],
      ['Alarms', alarms.length > 0 ? alarms.join(', ') : undefined],
      ['RabbitMQ', item.status?.version],
    );
  }
  if (item.kind === 'ServiceContract') all.push(['Owner', item.spec.owner]);
  all.push(['Created', item.metadata.creationTimestamp && relative(item.metadata.creationTimestamp)]);
  return all.flatMap(([name, value]) => (value ? [/** @type {[string, string]} */ ([name, value])] : []));
}

/**
 * Returns the pod of a node, such as `rabbit@main-broker-0.main-nodes.messaging.svc`.
 * @param {string} node
 */
const podOf = (node) => node.replace(/^[^@]*@/, '').replace(/\..*/, '');

/** @param {{ item: Item }} props */
function Conditions({ item }) {
  const conditions = item.status?.conditions ?? [];
  if (conditions.length === 0) return null;
  return h(
    'section',
    null,
    h('h3', null, 'Conditions'),
    h(
      'ul',
      { class: 'conditions' },
      conditions.map((condition) =>
        h(
          'li',
          { key: condition.type, class: item.findings.some(({ message }) => message === condition.message) ? 'bad' : undefined },
          h('b', null, condition.type),
          ` ${condition.status} `,
          condition.lastTransitionTime &&
            h(
              'time',
              { dateTime: condition.lastTransitionTime, title: exact(condition.lastTransitionTime) },
              relative(condition.lastTransitionTime),
            ),
          h('span', { class: 'message' }, condition.message),
        ),
      ),
    ),
  );
}

/** @param {{ store: Store, route: Route }} props */
function Connections({ store, route }) {
  const graph = connect(store.objects.values());
  const own = [...graph.nodes.values()].filter((node) => node.key === route.show).map((node) => node.id);
  const edges = graph.edges.filter((edge) => own.includes(edge.from) || own.includes(edge.to));
  if (edges.length === 0) return null;
  return h(
    'section',
    null,
    h('h3', null, 'Connected with'),
    h(
      'ul',
      { class: 'connections' },
      edges.slice(0, 100).map((edge) => {
        const outgoing = own.includes(edge.from);
        const other = graph.nodes.get(outgoing ? edge.to : edge.from);
        if (!other) return null;
        return h(
          'li',
          { key: `${edge.from} ${edge.how} ${edge.to} ${edge.detail}` },
          h('span', { class: 'how' }, outgoing ? OUT[edge.how] : IN[edge.how]),
          ' ',
          other.kind === 'Workload'
            ? other.name
            : h('a', { href: to(route, { show: other.key }) }, `${other.namespace}/${other.name}`),
          edge.detail && h('code', null, edge.detail),
        );
      }),
    ),
    edges.length > 100 && h('p', { class: 'hint' }, `and ${count(edges.length - 100)} more`),
  );
}

/** @type {Record<import('./topology-graph.js').How, string>} */
const OUT = {
  sends: 'sends to',
  subscribes: 'is subscribed to by',
  copies: 'copies to',
  'dead letters': 'sends dead letters to',
  receives: 'is received by',
  scales: 'scales',
};

/** @type {Record<import('./topology-graph.js').How, string>} */
const IN = {
  sends: 'gets messages of',
  subscribes: 'subscribes to',
  copies: 'gets copies of',
  'dead letters': 'gets dead letters of',
  receives: 'receives from',
  scales: 'is scaled by',
};
