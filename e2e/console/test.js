// test.js PLUGIN BROWSER: uses the page as a person does, in a real browser.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { availableParallelism, loadavg } from 'node:os';
import { chromium } from 'playwright-core';
import { startConsole, stopAll } from './console.js';
import { backlog, condition, manyQueues, object, shop } from './objects.js';
import { pureTests } from './pure.js';

/** @import { Page } from 'playwright-core' */

const [, , plugin = '', executablePath = ''] = process.argv;
const axe = createRequire(import.meta.url).resolve('axe-core/axe.min.js');
const VIEWS = ['objects', 'topology', 'autoscaling', 'contracts'];

/** @type {[string, () => Promise<void>][]} */
const tests = [
  ...pureTests.map(([name, test]) => /** @type {[string, () => Promise<void>]} */ ([name, async () => test()])),
  ['every view is reached and used by keyboard alone', byKeyboard],
  ['no finding of axe-core, in dark and light, wide and narrow', withoutFindings],
  ['2,000 Queues are there within a second', firstPaint],
  ["users' text stays text", textStaysText],
  ['changes arrive without a reload, and alone', changes],
  ['what may not be read is said, the rest is shown', refused],
  ['a command that ended is noticed', ended],
];

let passed = 0;
const browser = await chromium.launch({ executablePath });
for (const [name, test] of tests) {
  const start = Date.now();
  try {
    await test();
    passed += 1;
    console.log(`ok    ${name} (${Date.now() - start} ms)`);
  } catch (error) {
    console.log(`FAIL  ${name}\n      ${String(error instanceof Error ? error.stack : error).replaceAll('\n', '\n      ')}`);
  }
  await stopAll();
}
await browser.close();
console.log(`${passed} passed, ${tests.length - passed} failed`);
process.exit(passed === tests.length ? 0 : 1);

/**
 * Opens a page that may ask nobody but the console, and whose every complaint is a failure.
 * @param {string} address
 * @param {import('playwright-core').BrowserContextOptions} [options]
 */
async function open(address, options) {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, ...options });
  // A test may have to wait for its processor: it says how long something takes where that matters.
  context.setDefaultTimeout(120_000);
  const page = await context.newPage();
  // Notes the frame in which the first table is there.
  await page.addInitScript(() =>
    new MutationObserver((_, observer) => {
      if (!document.querySelector('main table')) return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => performance.mark('table')));
    }).observe(document, { childList: true, subtree: true }),
  );
  /** @type {string[]} */
  const complaints = [];
  page.on('console', (message) => {
    if (message.type() === 'error') complaints.push(message.text());
  });
  page.on('pageerror', (error) => complaints.push(String(error)));
  page.on('request', (request) => {
    if (!request.url().startsWith(address)) complaints.push(`asked ${request.url()}`);
  });
  const devtools = await context.newCDPSession(page);
  await devtools.send('Performance.enable', { timeDomain: 'threadTicks' });
  await page.goto(address);
  await page.locator('main table').first().waitFor();
  /** Returns the processor time of the page's thread until now, in milliseconds. */
  const work = async () => {
    const { metrics } = await devtools.send('Performance.getMetrics');
    return 1000 * (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? Infinity);
  };
  const close = async () => {
    assert.deepEqual(complaints, []);
    await context.close();
  };
  return { page, close, work };
}

/**
 * Presses Tab until the focus is on an element with this text.
 * @param {Page} page
 * @param {string | RegExp} text
 */
async function tabTo(page, text) {
  for (let step = 0; step < 80; step++) {
    const focused = await page.evaluate(() => document.activeElement?.textContent ?? '');
    if (typeof text === 'string' ? focused === text : text.test(focused)) return;
    await page.keyboard.press('Tab');
  }
  assert.fail(`80 times Tab did not reach ${text}`);
}

async function byKeyboard() {
  const console = await startConsole(plugin, shop());
  const { page, close } = await open(console.address);
  const focused = () => page.evaluate(() => document.activeElement?.textContent ?? '');

  await tabTo(page, 'payments');
  await page.keyboard.press('Enter');
  await page.locator('aside').getByText('1043 dead letters').waitFor();
  assert.equal(await focused(), 'payments', 'the focus goes to the heading of the details');
  await page.keyboard.press('Escape');
  await page.locator('aside').waitFor({ state: 'detached' });
  assert.equal(await page.evaluate(() => document.activeElement?.getAttribute('data-key')), 'Queue/shop/payments', 'and back');

  await page.evaluate(() => /** @type {HTMLElement} */ (document.activeElement).blur());
  await tabTo(page, 'Topology');
  await page.keyboard.press('Enter');
  await page.locator('.graph').waitFor();
  await tabTo(page, /^order-service/);
  await page.keyboard.press('ArrowRight');
  assert.match(await focused(), /^(orders|payments)/);
  await page.keyboard.press('ArrowLeft');
  assert.match(await focused(), /^order-service/);
  await tabTo(page, /^The same as a table/);
  await page.keyboard.press('Enter');
  await page.getByRole('cell', { name: 'amount >= 1000' }).waitFor();

  await tabTo(page, 'Autoscaling');
  await page.keyboard.press('Enter');
  await page.getByText('and maxReplicas is 12').waitFor();
  await tabTo(page, 'Contracts');
  await page.keyboard.press('Enter');
  await page.getByText('Ends in 12 days').waitFor();
  await tabTo(page, 'tracking/parcels');

  await page.keyboard.press('Escape');
  await page.getByRole('searchbox').focus();
  await page.keyboard.type('billing');
  await page.getByText('parcels@example.com').waitFor({ state: 'detached' });
  await close();
}

async function withoutFindings() {
  const console = await startConsole(plugin, shop());
  for (const colorScheme of /** @type {const} */ (['dark', 'light'])) {
    for (const width of [1440, 390]) {
      const { page, close } = await open(console.address, {
        colorScheme,
        viewport: { width, height: 900 },
        reducedMotion: 'reduce',
        bypassCSP: true,
      });
      await page.addScriptTag({ path: axe });
      for (const [view, show] of [...VIEWS.map((view) => [view, '']), ['objects', 'Queue/kitchen/tickets']]) {
        await page.evaluate((hash) => {
          location.hash = hash;
        }, `#view=${view}&show=${show}`);
        await page.locator(show ? 'aside' : `nav [aria-current][href*="${view}"]`).waitFor();
        const findings = await page.evaluate(async () => {
          const { violations } = await /** @type {any} */ (globalThis).axe.run();
          return violations.map(
            (/** @type {any} */ finding) =>
              `${finding.impact} ${finding.id}: ${finding.nodes
                .map((/** @type {any} */ node) => node.html)
                .slice(0, 3)
                .join('\n')}`,
          );
        });
        assert.deepEqual(findings, [], `${view}, ${colorScheme}, ${width} pixels wide, details of ${show || 'nothing'}`);
      }
      await close();
    }
  }
}

/**
 * Waits until the command has listed the objects. A page that is opened earlier gets them in parts.
 * @param {string} address
 * @param {string} count
 */
async function listed(address, count) {
  const { page, close } = await open(address);
  await page.getByRole('list', { name: 'Filter by kind' }).filter({ hasText: count }).waitFor();
  await close();
}

async function firstPaint() {
  const console = await startConsole(plugin, [...shop(), ...manyQueues(2000)]);
  await listed(console.address, 'Queue 2,003');
  const [times, works] = [[Infinity], [Infinity]];
  for (let round = 0; round < 3; round++) {
    const { page, close, work } = await open(console.address);
    await page.getByText('1 of 3 members runs').first().waitFor();
    // From the request to the frame with the table in it.
    times.push(await page.evaluate(() => performance.getEntriesByName('table')[0]?.startTime ?? Infinity));
    works.push(await work());
    await page.getByRole('list', { name: 'Filter by kind' }).filter({ hasText: 'Queue 2,003' }).waitFor();
    assert.equal(await page.locator('tbody tr').count(), 100);
    await page.evaluate(() => {
      location.hash = '#view=topology';
    });
    await page.locator('.graph .node').first().waitFor();
    assert.ok((await page.locator('.graph .node').count()) < 100, 'the graph shows what matters first');
    await close();
  }
  const [time, work] = [Math.round(Math.min(...times)), Math.round(Math.min(...works))];
  const text = `the table was there after ${time} ms, for which the page worked ${work} ms`;
  // On a machine that has no time for the page, its work alone tells how fast it is.
  const load = loadavg()[0] ?? 0;
  assert.ok((load < availableParallelism() ? time : work) <= 1000, text);
  process.stdout.write(`      ${text}\n`);
}

async function textStaysText() {
  const evil = '<img src=x onerror="document.title=1">"\'&amp;';
  const turned = '\u202eesrever\u2066 <b>שלום</b>';
  const console = await startConsole(plugin, [
    object(
      'Queue',
      `shop/${evil}`,
      { taps: [{ name: 'a', queueRef: { name: turned }, filter: evil }] },
      { backlog: backlog(1), conditions: [condition('Ready', 'False', 'Invalid', evil + turned)] },
    ),
    object(
      'ServiceContract',
      'shop/parcels',
      { owner: evil, operations: [], versions: [{ name: 'v1', reason: evil, successor: turned }] },
      { versions: [{ name: 'v1', state: 'Active', message: turned }] },
    ),
  ]);
  const { page, close } = await open(console.address);
  for (const view of VIEWS) {
    await page.evaluate(
      (hash) => {
        location.hash = hash;
      },
      `#${new URLSearchParams({ view, show: `Queue/shop/${evil}` })}`,
    );
    await page
      .locator('aside')
      .getByText(evil + turned)
      .first()
      .waitFor();
    assert.equal(await page.getByRole('heading', { level: 2, name: evil }).count(), 1);
    assert.equal(await page.locator('img, b:has-text("שלום")').count(), 0);
  }
  await page
    .getByText(`“${evil}”`)
    .or(page.locator('q', { hasText: evil }))
    .first()
    .waitFor();
  assert.equal(await page.title(), 'Entente');
  await close();
}

async function changes() {
  const console = await startConsole(plugin, manyQueues(500));
  await listed(console.address, 'Queue 500');
  const first = await open(console.address);
  const second = await open(console.address);
  const queue = object('Queue', 'team-3/queue-3', {}, { backlog: backlog(7, 2, 4321) });
  const abort = new AbortController();
  const stream = (await fetch(`${console.address}changes`, { signal: abort.signal })).body
    ?.pipeThrough(new TextDecoderStream())
    .getReader();
  let received = '';
  const read = async () => {
    received += (await stream?.read())?.value ?? '';
  };
  while (!received.endsWith('\n\n')) await read();
  const everything = received.length;
  received = '';
  console.api.set(queue);
  while (!received.endsWith('\n\n')) await read();
  abort.abort();
  assert.ok(
    received.includes('4321') && received.length < everything / 100,
    `${received.length} of ${everything} bytes were sent again`,
  );

  for (const { page } of [first, second]) await page.getByText('4321 dead letters').waitFor();
  console.api.delete(queue);
  for (const { page, close } of [first, second]) {
    await page.getByText('4321 dead letters').waitFor({ state: 'detached' });
    await close();
  }
  assert.equal(console.api.watches.size, 6, 'one watch for each kind, however many pages are open');
  assert.deepEqual(
    console.api.requests.filter((request) => !request.startsWith('GET ')),
    [],
    'it only reads',
  );
}

async function refused() {
  const console = await startConsole(plugin, shop(), { forbidden: ['servicecontracts'] });
  const { page, close } = await open(console.address);
  await page.getByText('You may not list and watch servicecontracts.entente.dev').waitFor();
  await page.getByRole('link', { name: 'payments', exact: true }).waitFor();
  await close();
}

async function ended() {
  const console = await startConsole(plugin, shop());
  const { page } = await open(console.address);
  await console.stop();
  await page.getByText('The command behind this page does not answer').waitFor();
  await page.context().close();
}
