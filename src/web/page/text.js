"use strict";
/* Helpers that create DOM elements and format values. The build concatenates all scripts of the page, so they
 * share one scope.
 *
 * Names that users have chosen enter the page only through append() and setAttribute(), so they are never
 * parsed as markup. The messages about events and problems come from the cluster, and are shown unchanged. */

const getElement = (id) => document.getElementById(id);

const SVG_TAGS = ["svg", "rect", "line", "title"];

function createEmptyElement(tag) {
  if (SVG_TAGS.includes(tag)) {
    return document.createElementNS("http://www.w3.org/2000/svg", tag);
  }
  return document.createElement(tag);
}

/* Creates an element with attributes and children. An attribute whose name begins with "on" becomes an event
 * listener. Attributes and children that are undefined, null or false are omitted. */
function createElement(tag, attributes, ...children) {
  const element = createEmptyElement(tag);
  for (const [name, value] of Object.entries(attributes || {})) {
    if (name.startsWith("on")) {
      element.addEventListener(name.slice(2), value);
    } else if (value !== undefined && value !== null && value !== false) {
      element.setAttribute(name, value === true ? "" : value);
    }
  }
  element.append(
    ...children.flat(Infinity).filter((child) => child !== undefined && child !== null && child !== false),
  );
  return element;
}

const haveSameTagAndAttributes = (a, b) => a.cloneNode(false).isEqualNode(b.cloneNode(false));

function patchChildren(parent, wanted) {
  const shown = [...parent.childNodes];
  for (const [index, node] of wanted.entries()) {
    if (index >= shown.length) {
      parent.append(node);
    } else if (haveSameTagAndAttributes(shown[index], node)) {
      patchChildren(shown[index], [...node.childNodes]);
    } else {
      shown[index].replaceWith(node);
    }
  }
  for (const surplus of shown.slice(wanted.length)) {
    surplus.remove();
  }
}

/* Gives an element these children. Nodes that have not changed stay in place, so a selection or a click
 * outlasts the update. A listener must therefore take its data from the element, not from a closure. */
function renderChildren(element, ...children) {
  const focus = element.contains(document.activeElement) ? document.activeElement.getAttribute("href") : null;
  patchChildren(element, [...createElement("div", {}, ...children).childNodes]);
  if (focus && !element.contains(document.activeElement)) {
    element.querySelector(`a[href="${CSS.escape(focus)}"]`)?.focus({ preventScroll: true });
  }
}

function createTable(headings, rows) {
  const cells = headings.map((heading) => createElement("th", { scope: "col" }, heading));
  return createElement(
    "table",
    { class: "plain" },
    createElement("thead", {}, createElement("tr", {}, cells)),
    createElement("tbody", {}, rows),
  );
}

const nameCollator = new Intl.Collator("en", { numeric: true });
const formatCount = (n, one, many) => `${n.toLocaleString("en")} ${n === 1 ? one : many || one + "s"}`;
const formatNameList = (names, max) =>
  names.slice(0, max).join(", ") +
  (names.length > max ? ` and ${(names.length - max).toLocaleString("en")} more` : "");
const buildDetailUrl = (kind, name) => `#${kind}/${encodeURIComponent(name)}`;
const createDetailLink = (kind, name) => createElement("a", { href: buildDetailUrl(kind, name) }, name);
const padTwoDigits = (n) => String(n).padStart(2, "0");

/* The cluster's messages contain times of day, so the page shows all times in the cluster's zone. The browser's
 * zone serves if the status names none. */
function getUtcOffsetMinutes() {
  const [, sign, hours, minutes] = /^([+-])(\d\d)(\d\d)$/.exec(model.status?.utc_offset) ?? [];
  if (!sign) {
    return -new Date().getTimezoneOffset();
  }
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
}

function formatTimeZone() {
  const offset = getUtcOffsetMinutes();
  const size = Math.abs(offset);
  return `UTC${offset < 0 ? "-" : "+"}${padTwoDigits(Math.floor(size / 60))}:${padTwoDigits(size % 60)}`;
}

function createTimeFormatter(options) {
  const { format } = new Intl.DateTimeFormat("en", { ...options, hourCycle: "h23", timeZone: "UTC" });
  return (ms) => format(ms + getUtcOffsetMinutes() * 60000);
}

const formatMinutes = createTimeFormatter({ hour: "2-digit", minute: "2-digit" });
const formatSeconds = createTimeFormatter({ hour: "2-digit", minute: "2-digit", second: "2-digit" });
const formatClockTime = (ms, hasSeconds) => (hasSeconds ? formatSeconds(ms) : formatMinutes(ms));
const formatDate = createTimeFormatter({ weekday: "long", day: "numeric", month: "long" });
const formatShortDate = createTimeFormatter({ day: "numeric", month: "short" });
const formatWeekday = createTimeFormatter({ weekday: "short" });
const createTimeElement = (ms, text) =>
  createElement(
    "time",
    { datetime: new Date(ms).toISOString(), title: `${formatDate(ms)}, ${formatSeconds(ms)} ${formatTimeZone()}` },
    text,
  );
const formatTimeOrDate = (ms) =>
  formatDate(ms) === formatDate(Date.now()) ? formatClockTime(ms) : formatShortDate(ms);

function formatRoughDuration(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  if (s < 60) {
    return `${s}s`;
  }
  if (s < 3600) {
    return `${Math.floor(s / 60)}m`;
  }
  if (s < 172800) {
    return `${Math.floor(s / 3600)}h`;
  }
  return `${Math.floor(s / 86400)}d`;
}

function formatPreciseDuration(ms) {
  if (ms < 1000) {
    return `${ms} ms`;
  }
  return ms < 120000 ? `${(ms / 1000).toFixed(1)} s` : formatRoughDuration(ms);
}

const formatAge = (ms) => (Date.now() - ms < 5000 ? "now" : formatRoughDuration(Date.now() - ms));
const createAgeElement = (ms) => (ms > 0 ? createTimeElement(ms, formatAge(ms)) : "");

/* vipctl has the same phrases in cli/output/phrases.c. Codes that are plain words need no entry. */
const MOVE_REASONS = {
  crash: "node failed",
  drain: "node drained or stopped",
  manual: "moved manually",
  rebalance: "rebalanced",
  health: "check or link failed",
  prefer: "placement rule",
  return: "returned",
};

const describeMoveReason = ({ reason }) => MOVE_REASONS[reason] || reason;

/* This table maps each state of a VIP, node, backend or check to the value of data-is, which selects its
 * colour in the style sheet. */
const STATE_TONES = {
  held: "good",
  up: "good",
  ok: "good",
  done: "good",
  passes: "good",
  moving: "calm",
  attaching: "calm",
  draining: "warn",
  drained: "warn",
  paused: "warn",
  fenced: "bad",
  unheld: "bad",
  down: "bad",
  failed: "bad",
  stopped: "bad",
  fails: "bad",
  disabled: "none",
  unknown: "none",
  waiting: "none",
  skipped: "none",
  standby: "none",
};
const createBadge = (text, is) =>
  createElement("span", { class: "pill", "data-is": is || STATE_TONES[text] || "calm" }, text);
const TONE_SYMBOLS = { good: "✓", calm: "i" };
const createToneSymbol = (is) =>
  createElement("span", { class: "sign", "aria-hidden": "true" }, TONE_SYMBOLS[is] || "!");

/* Splits a message into DOM children, in which the first occurrence of `name` is a link to the details of
 * that VIP, node, check or service. */
function linkNameInMessage(text, kind, name) {
  const at = kind && name ? new RegExp(`(?<![\\w.-])${name.replace(/\W/g, "\\$&")}(?![\\w-])`).exec(text) : null;
  return at
    ? [
        text.slice(0, at.index),
        createDetailLink(kind, name),
        text.slice(at.index + name.length),
      ]
    : [text];
}

async function copyCommand({ target }) {
  await navigator.clipboard.writeText(target.parentElement.firstChild.textContent);
  target.textContent = "Copied";
}

/* Creates a suggested command with a copy button. If the command must run on a particular node, that node is
 * named next to it. */
function createCommandBox({ command, node }) {
  const [, line, where] = /^(.*?)(?:, (there|on .*))?$/.exec(command);
  return createElement(
    "div",
    { class: "command" },
    createElement("code", {}, line),
    where === "there" && node ? `on ${node}` : where,
    navigator.clipboard
      ? createElement(
          "button",
          { type: "button", "aria-label": `Copy ${line}`, onclick: copyCommand },
          "Copy",
        )
      : null,
  );
}

/* Creates the list item for one problem of the cluster, with its cause, its effect and the command that fixes
 * it. */
const createProblemItem = (problem) =>
  createElement(
    "li",
    { "data-is": "bad" },
    createToneSymbol("bad"),
    createElement(
      "div",
      {},
      createElement(
        "p",
        { class: "text" },
        problem.vip
          ? linkNameInMessage(problem.text, "vip", problem.vip)
          : linkNameInMessage(problem.text, "node", problem.node),
      ),
      problem.effect ? createElement("p", { class: "note" }, problem.effect) : null,
      problem.command ? createCommandBox(problem) : null,
      problem.advice && problem.advice !== problem.command
        ? createElement("p", { class: "note" }, problem.advice)
        : null,
    ),
  );
