// @ts-check
// Charts of the last hour. The nodes keep the figures, so a page that was just opened has them too.

import { $, Refusal, call, clock, element, number, show, withSilent, write } from "./page.js";

/**
 * @typedef {{at: string, clients: number, messages: number, failures: number, p50_us: number, p99_us: number}} Step
 * @typedef {{at: string, step_seconds: number, steps: Step[], errors: {node: string, error: string}[]}} Recent
 *
 * @typedef {object} Chart
 * @property {string} title
 * @property {((step: Step, seconds: number) => number | undefined)[]} series undefined leaves a gap
 * @property {(value: number) => string} format
 * @property {string[]} [names] of the series, for the legend
 */

const HOUR = 3_600_000; // milliseconds
const SHORTEST = 300_000; // milliseconds that a chart covers in a cluster that has just started
const WIDTH = 360; // of the drawing, which is stretched to its box
const HEIGHT = 100;

/** @param {number} n */
const decimal = (n) => (n < 10 ? String(Number(n.toPrecision(2))) : number(n));

/** @param {number} us */
const duration = (us) => (us < 1e6 ? `${decimal(us / 1000)} ms` : `${decimal(us / 1e6)} s`);

/** @type {Chart[]} */
const CHARTS = [
  { title: "Clients", series: [(s) => s.clients], format: number },
  { title: "Messages", series: [(s, seconds) => s.messages / seconds], format: (n) => `${decimal(n)}/s` },
  {
    title: "Delivery time",
    series: [(s) => s.p50_us || undefined, (s) => s.p99_us || undefined],
    format: duration,
    names: ["median", "p99"],
  },
  { title: "Failures", series: [(s, seconds) => s.failures / seconds], format: (n) => `${decimal(n)}/s` },
];

/** @type {Recent | null} */
let recent = null;
/** @type {number | null} the time under the pointer */
let pointed = null;
let due = 0; // when the node has the next step

export function forgetCharts() {
  [recent, due] = [null, 0];
}

/**
 * @param {unknown} _
 * @param {() => boolean} current
 */
export async function refreshCharts(_, current) {
  if (Date.now() < due) return;
  /** @type {Recent} */
  let answer;
  try {
    answer = await call("/v1/recent");
  } catch (err) {
    if (!(err instanceof Refusal) || err.status === 401) throw err;
    return write($("charts-note"), err.message);
  }
  if (!current()) return;
  if (answer.at !== recent?.at) due = Date.now() + answer.step_seconds * 500;
  recent = answer;
  const note = answer.steps.length === 0 ? `the first figures come within ${answer.step_seconds} s` : "";
  write($("charts-note"), withSilent(note, answer.errors));
  draw();
}

/**
 * The milliseconds that the charts cover.
 * @param {Recent} all
 */
function lengthOf({ at, steps }) {
  const known = Date.parse(at) - Date.parse(steps[0]?.at ?? at);
  return Math.min(HOUR, Math.max(SHORTEST, Math.ceil(known / 60_000) * 60_000));
}

function draw() {
  const all = recent;
  if (!all) return;
  const titleOf = (/** @type {Chart} */ chart) => chart.title;
  show($("charts"), "figure", CHARTS, titleOf, (/** @type {HTMLElement} */ figure, /** @type {Chart} */ chart) => {
    if (!figure.firstChild) build(figure, chart);
    fill(figure, chart, all);
  });
}

/**
 * @param {HTMLElement} figure
 * @param {Chart} chart
 */
function build(figure, chart) {
  const svg = svgElement("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true" });
  svg.append(
    svgElement("path", { class: "grid", d: `M0 0H${WIDTH}M0 ${HEIGHT / 2}H${WIDTH}M0 ${HEIGHT}H${WIDTH}` }),
    svgElement("path", { class: "cursor" }),
    ...chart.series.map((_, i) => svgElement("path", { class: i ? "series second" : "series" })),
  );
  svg.addEventListener("pointermove", (e) => {
    const box = svg.getBoundingClientRect();
    pointed = recent && Date.parse(recent.at) - ((box.right - e.clientX) / box.width) * lengthOf(recent);
    draw();
  });
  svg.addEventListener("pointerleave", () => {
    pointed = null;
    draw();
  });
  const caption = element("figcaption");
  caption.append(element("span", chart.title), element("span", "", { className: "when" }));
  const values = element("p", "", { className: "value" });
  chart.series.forEach((_, i) => {
    const entry = element("span");
    if (chart.names) entry.append(element("span", chart.names[i], { className: i ? "legend second" : "legend" }), " ");
    entry.append(element("b"));
    values.append(entry);
  });
  const axis = element("p", "", { className: "scale axis" });
  axis.append(element("span", "", { className: "top" }), element("span", "0"));
  const times = element("p", "", { className: "scale" });
  times.append(element("span", "", { className: "from" }), element("span", "", { className: "until" }));
  figure.className = "chart";
  figure.append(caption, values, svg, axis, times);
}

/**
 * @param {string} tag
 * @param {Record<string, string>} attributes
 */
function svgElement(tag, attributes) {
  const e = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
  return e;
}

/**
 * @param {HTMLElement} figure
 * @param {Chart} chart
 * @param {Recent} all
 */
function fill(figure, chart, all) {
  const { step_seconds: seconds, steps } = all;
  const [end, length] = [Date.parse(all.at), lengthOf(all)];
  const times = steps.map((s) => Date.parse(s.at));
  const series = chart.series.map((valueOf) => steps.map((s) => valueOf(s, seconds)));
  const top = roundUp(Math.max(0, ...series.flat().map((v) => v ?? 0)));
  const x = (/** @type {number} */ i) => (WIDTH - ((end - times[i]) / length) * WIDTH).toFixed(1);

  figure.querySelectorAll(".series").forEach((path, n) => {
    const parts = series[n].map((v, i, values) => {
      if (v === undefined) return "";
      const point = `${x(i)} ${(HEIGHT - (v / (top || 1)) * HEIGHT).toFixed(1)}`;
      const continues = values[i - 1] !== undefined && times[i] - times[i - 1] <= seconds * 1000;
      return continues ? `L${point}` : `M${point}h0`; // h0 makes a dot of a single step
    });
    path.setAttribute("d", parts.join(""));
  });

  // Without a pointer, the caption has the latest step with a value.
  const target = pointed;
  const chosen = target === null ? series[0].findLastIndex((v) => v !== undefined) : times.findIndex((t) => Math.abs(t - target) <= seconds * 500);
  const text = (/** @type {string} */ selector, /** @type {string} */ value) => write(figure.querySelector(selector), value);
  figure.querySelector(".cursor")?.setAttribute("d", target !== null && chosen >= 0 ? `M${x(chosen)} 0V${HEIGHT}` : "");
  figure.querySelectorAll(".value b").forEach((b, n) => {
    const value = series[n][chosen];
    write(b, value === undefined ? "–" : chart.format(value));
  });
  text(".when", chosen < 0 ? "" : clock(times[chosen]));
  text(".top", top ? chart.format(top) : "");
  text(".from", clock(end - length).slice(0, 5));
  text(".until", clock(end).slice(0, 5));
}

/**
 * Rounds up to 1, 2 or 5 times a power of ten.
 * @param {number} n
 */
function roundUp(n) {
  if (n <= 0) return 0;
  const power = 10 ** Math.floor(Math.log10(n));
  return power * ([1, 2, 5].find((factor) => factor * power >= n) ?? 10);
}
