// Moves the focus through the drawing with the arrow keys.

/** @import { Edge } from './topology-graph.js' */

/**
 * Moves the focus: left and right along a connection, up and down within a column.
 * @param {KeyboardEvent} event
 * @param {Edge[]} edges
 */
export function moveFocus(event, edges) {
  const node = event.target instanceof HTMLElement ? event.target.closest('a.node') : null;
  const id = node instanceof HTMLElement ? node.dataset['id'] : undefined;
  if (!node || !id) return;
  const find = (/** @type {string | undefined} */ other) =>
    document.querySelector(`a.node[data-id="${CSS.escape(other ?? '')}"]`);
  const beside = node.parentElement;
  const target =
    event.key === 'ArrowRight'
      ? edges
          .filter((edge) => edge.from === id)
          .map((edge) => find(edge.to))
          .find(Boolean)
      : event.key === 'ArrowLeft'
        ? edges
            .filter((edge) => edge.to === id)
            .map((edge) => find(edge.from))
            .find(Boolean)
        : event.key === 'ArrowDown'
          ? beside?.nextElementSibling?.querySelector('a.node')
          : event.key === 'ArrowUp'
            ? beside?.previousElementSibling?.querySelector('a.node')
            : undefined;
  if (!(target instanceof HTMLElement)) return;
  event.preventDefault();
  target.focus();
}
