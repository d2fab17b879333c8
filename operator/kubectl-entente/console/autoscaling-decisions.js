// Why the autoscaler decided as it did.

import { h } from './vendor/preact.mjs';
import { count, exact, relative } from './format.js';

/** @import { Decision, ScalingStatus } from './types.d.ts' */

/** @type {Record<string, string>} */
const OBJECTIVES = {
  MessagesPerReplica: 'messages for each replica',
  DrainWithin: 'drain the backlog in time',
  MaxAge: 'age of the oldest message',
  ArrivalRate: 'keep up with what arrives',
  Waiting: 'somebody has to begin',
  Schedule: 'the schedule',
};

/**
 * Names the objective that needed the most replicas.
 * @param {Decision} decision
 */
export const objective = ({ objective: name }) => (name ? (OBJECTIVES[name] ?? name) : 'none needs more');

/** @param {{ scaling: ScalingStatus, decisions: Decision[] }} props */
export function Decisions({ scaling, decisions }) {
  return h(
    'section',
    null,
    h('h3', null, 'Why the autoscaler decided so'),
    h('p', null, `${scaling.target} is to have ${count(scaling.desiredReplicas)}.`),
    h(
      'ol',
      { class: 'decisions' },
      decisions.map((decision) =>
        h(
          'li',
          { key: decision.at },
          h('time', { dateTime: decision.at, title: exact(decision.at) }, relative(decision.at)),
          ' ',
          decision.message,
          h(
            'span',
            { class: 'numbers' },
            [
              `${count(decision.ready)} waiting`,
              `${count(decision.unacknowledged)} unacknowledged`,
              `${decision.arrivalRate}/s arrive`,
              decision.serviceRate && `${decision.serviceRate}/s for each replica`,
              `objective: ${objective(decision)}`,
            ]
              .filter(Boolean)
              .join(' · '),
          ),
          decision.heldBack && h('span', { class: 'held' }, `Held back: ${decision.heldBack}`),
        ),
      ),
    ),
    h('p', { class: 'hint' }, 'The last decision, and those before it that were seen since this page was opened.'),
  );
}
