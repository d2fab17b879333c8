// The Queues and Subscriptions whose consumers are scaled: how many there are, and why not more or fewer.

import { h } from './vendor/preact.mjs';
import { objective } from './autoscaling-decisions.js';
import { count, exact, relative } from './format.js';
import { More, ObjectLink, Place } from './parts.js';
import { keyOf } from './store.js';

/** @import { Queue, Subscription } from './types.d.ts' */
/** @import { Route } from './route.js' */
/** @import { ViewProps } from './shell.js' */

/** @typedef {Queue | Subscription} Scaled */

const STEP = 100;

/** @param {ViewProps} props */
export function Autoscaling({ route, items }) {
  const scaled = items
    .filter((item) => item.kind === 'Queue' || item.kind === 'Subscription')
    .filter((item) => item.spec.scaling);
  if (scaled.length === 0) {
    return h(
      'p',
      { class: 'empty' },
      'No Queue or Subscription here has ',
      h('code', null, 'spec.scaling'),
      '. With it Entente scales a Deployment by its messages.',
    );
  }
  const shown = scaled.toSorted((a, b) => urgency(b) - urgency(a)).slice(0, route.limit || STEP);
  return h(
    'div',
    null,
    h(
      'table',
      { class: 'autoscaling' },
      h('caption', null, 'Scaled consumers, those that are held back first'),
      h(
        'thead',
        null,
        h(
          'tr',
          null,
          h('th', { scope: 'col' }, 'Queue or Subscription'),
          h('th', { scope: 'col', class: 'replicas' }, 'Replicas'),
          h('th', { scope: 'col' }, 'Why'),
        ),
      ),
      h(
        'tbody',
        null,
        shown.map((item) => h(Row, { key: keyOf(item), route, item })),
      ),
    ),
    h(More, { route, shown: shown.length, all: scaled.length, step: STEP }),
  );
}

/**
 * Those that are held back come first, then those that decided last.
 * @param {Scaled} item
 */
function urgency({ status }) {
  const decision = status?.scaling?.lastDecision;
  return decision ? new Date(decision.at).getTime() + (decision.heldBack ? 1e15 : 0) : 2e15;
}

/** @param {{ route: Route, item: Scaled }} props */
function Row({ route, item }) {
  const scaling = item.status?.scaling;
  const decision = scaling?.lastDecision;
  const { targetRef, minReplicas = 0, maxReplicas = 10 } = item.spec.scaling ?? { targetRef: { name: '' } };
  return h(
    'tr',
    null,
    h('th', { scope: 'row' }, h(ObjectLink, { route, item }), ' ', h(Place, { item })),
    h(
      'td',
      { class: 'replicas' },
      h('b', null, count(scaling?.desiredReplicas)),
      ` of ${count(minReplicas)} to ${count(maxReplicas)}`,
      h('progress', {
        max: maxReplicas,
        value: scaling?.desiredReplicas ?? 0,
        'aria-label': 'Replicas wanted, of the most that are allowed',
      }),
      h('span', { class: 'place' }, scaling?.target ?? `${targetRef.kind ?? 'Deployment'}/${targetRef.name}`),
    ),
    h(
      'td',
      null,
      decision
        ? [
            decision.message,
            h(
              'span',
              { class: 'numbers' },
              h('time', { dateTime: decision.at, title: exact(decision.at) }, relative(decision.at)),
              ` · objective: ${objective(decision)}`,
              scaling.schedule && ` · schedule ${scaling.schedule}`,
            ),
            decision.heldBack && h('span', { class: 'held' }, `Held back: ${decision.heldBack}`),
          ]
        : 'The autoscaler has not decided yet.',
    ),
  );
}
