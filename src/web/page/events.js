/* Renders the events of the last hour, day or week: a chart of the moves and configuration changes, and a
 * list with the newest event first. Events that the cluster has put into one group share a line. */

const CHART_BARS = 96; /* number of bars in the chart; for a day, each bar covers 15 minutes */

/* This table says which kind of object the subject of an event is, by the kind of the event. */
const SUBJECT_KINDS = [
  ["check", /^(check|role)-/],
  ["service", /^(service|backend)-/],
  ["vip", /^(vip|conflict|unit|not)-|^(move|outage|refused|accepted|reached|unreached|repaired)$/],
  ["node", /^(node-|fence|services-)|^(admit|clear|drain|undrain|leave|leader|links|return|takeover|voter|no-voter)$/],
];

const isFaultEvent = (event) => event.severity !== "info" && !isRecoveryEvent(event);

/* The recovery of a unit resolves no alert, so its `over` is false. */
const isRecoveryEvent = (event) => event.over || event.kind === "unit-runs";

const formatChartTime = (ms) =>
  view.period === "week" ? `${formatWeekday(ms)} ${formatClockTime(ms)}` : formatClockTime(ms);

/* Divides the time from `start` to `end` among the bars, and counts the moves and changes in each. */
function sliceEvents(events, start, end) {
  const width = (end - start) / CHART_BARS;
  const slices = Array.from({ length: CHART_BARS }, (_, index) => ({
    time: `${formatChartTime(start + index * width)} to ${formatChartTime(start + (index + 1) * width)}`,
    planned: 0,
    failed: 0,
    changes: [],
  }));
  for (const event of events) {
    const slice = slices[Math.max(0, Math.min(Math.floor((event.at_ms - start) / width), CHART_BARS - 1))];
    if (event.kind === "move") {
      slice[isFaultEvent(event) ? "failed" : "planned"]++;
    } else if (event.who) {
      slice.changes.push(event.text);
    }
  }
  return slices;
}

function createChartBar({ time, planned, failed, changes }, index, mostMoves) {
  const all = planned + failed;
  const height = all === 0 ? 0 : Math.max(4, 80 * Math.sqrt(all / mostMoves));
  const red = (height * failed) / (all || 1);
  const moves = `${time}: ${formatCount(all, "move")}, ${failed} after failures`;
  const createRectangle = (name, top, size, text) =>
    createElement(
      "rect",
      { class: name, x: index * 10 + 1, y: top, width: 8, height: size, rx: 1.5 },
      createElement("title", {}, text),
    );
  return [
    failed > 0 && createRectangle("unplanned", 88 - red, red, moves),
    planned > 0 && createRectangle("planned", 88 - height, height - red, moves),
    changes.length > 0 && createRectangle("change", 0, 4, `${time}: ${formatNameList(changes, 3)}`),
  ];
}

function renderEventChart(events) {
  const end = model.statusAt;
  const start = end - PERIOD_HOURS[view.period] * 3600000;
  const slices = sliceEvents(events, start, end);
  const mostMoves = Math.max(...slices.map((slice) => slice.planned + slice.failed));
  const sum = (read) => slices.reduce((total, slice) => total + read(slice), 0);
  const legend = {
    planned: formatCount(sum((slice) => slice.planned), "planned move"),
    unplanned: `${formatCount(sum((slice) => slice.failed), "move")} after failures`,
    change: `${formatCount(sum((slice) => slice.changes.length), "change")} by users`,
  };
  const label = `The last ${view.period}: ${Object.values(legend).join(", ")}`;
  const times = [0, 1, 2, 3].map((quarter) => formatChartTime(start + (quarter * (end - start)) / 4));
  renderChildren(
    getElement("chart"),
    createElement(
      "svg",
      { viewBox: `0 0 ${CHART_BARS * 10} 90`, preserveAspectRatio: "none", role: "img", "aria-label": label },
      createElement("line", { class: "floor", x1: 0, x2: CHART_BARS * 10, y1: 89, y2: 89 }),
      slices.map((slice, index) => createChartBar(slice, index, mostMoves)),
    ),
    createElement(
      "div",
      { class: "hours", "aria-hidden": "true" },
      [...times, formatChartTime(end)].map((time) => createElement("span", {}, time)),
    ),
  );
  renderChildren(
    getElement("chart-legend"),
    Object.entries(legend).map(([name, text]) => createElement("span", {}, createElement("i", { class: name }), text)),
    events.length === EVENTS_MAX &&
      createElement("span", {}, `shown only from ${formatClockTime(events[0].at_ms, true)}: there are too many events`),
  );
}

/* Folds the events that have the same `part_of`, and returns the groups newest first. An outage is recorded
 * some time after its end, so the order of the history is not that of the times. */
function groupEvents(events) {
  const groups = Map.groupBy(events, (event) => event.part_of ?? event);
  return [...groups.values()]
    .map((rows) => ({ row: rows[0], moves: rows.filter((row) => row.kind === "move") }))
    .sort((a, b) => a.row.at_ms - b.row.at_ms)
    .reverse();
}

/* Summarises moves that have a common cause, for example as "25 VIPs moved to 11 nodes". */
function summarizeMoves(moves) {
  const nodes = [...new Set(moves.map((move) => move.to).filter(Boolean))];
  const nowhere = moves.filter((move) => !move.to).length;
  const to = nodes.length === 1 ? ` to ${nodes[0]}` : ` to ${nodes.length} nodes`;
  if (moves.length === 1) {
    return `VIP ${moves[0].subject} ${nowhere > 0 ? "has no owner" : `moved${to}`}`;
  }
  if (nodes.length === 0) {
    return `${nowhere} VIPs have no owner`;
  }
  const moved = `${formatCount(moves.length - nowhere, "VIP")} moved${to}`;
  if (nowhere === 0) {
    return moved;
  }
  return `${moved}; ${nowhere} ${nowhere === 1 ? "has" : "have"} no owner`;
}

/* Returns the message for a group of events, such as "node b failed; 25 VIPs moved to 11 nodes". */
function formatEventGroupMessage({ row, moves }) {
  if (moves.length === 0 || (row === moves[0] && moves.length === 1)) {
    return row.text;
  }
  const what = summarizeMoves(moves);
  return row === moves[0] ? `${what}: ${row.why || describeMoveReason(row)}` : `${row.text}; ${what}`;
}

/* Returns the kind and the name of the object that a group of events is about. */
function getEventSubject({ row, moves }) {
  if (moves.length === 1) {
    return ["vip", moves[0].subject];
  }
  if (moves.length > 1) {
    return ["node", moves[0].from];
  }
  const [kind] = SUBJECT_KINDS.find(([, pattern]) => pattern.test(row.kind)) ?? [];
  return [kind, row.subject];
}

function createSeverityBadge(event) {
  if (isFaultEvent(event)) {
    return createBadge(event.severity, event.severity === "critical" ? "bad" : "warn");
  }
  return isRecoveryEvent(event) ? createBadge("over", "good") : createElement("span");
}

/* Returns how long an event took. For a failover, that is the longest gap that the clients of its VIPs had. */
function describeEventDuration({ row, moves }) {
  const gaps = moves.flatMap((move) => move.gap_ms ?? []);
  if (gaps.length > 0) {
    return `clients had a gap of up to ${formatPreciseDuration(Math.max(...gaps))}`;
  }
  if (moves.length === 1 && moves[0].held_ms !== undefined && !isFaultEvent(moves[0])) {
    return `held ${formatPreciseDuration(moves[0].held_ms)} after the move began`;
  }
  if (row.kind === "outage") {
    return `from ${formatClockTime(row.from, true)} to ${formatClockTime(row.until, true)}`;
  }
  return row.took_ms !== undefined && `took ${formatPreciseDuration(row.took_ms)}`;
}

function createEventItem(group, { isLinked }) {
  const { row, moves } = group;
  const text = formatEventGroupMessage(group);
  const movedVips = moves.map((move) => move.subject);
  const notes = [
    moves.length > 1 && formatNameList(movedVips, SIMILAR_SHOWN_MAX),
    describeEventDuration(group),
    row.who && `by ${row.who}`,
  ];
  return createElement(
    "li",
    {},
    createTimeElement(row.at_ms, formatClockTime(row.at_ms, true)),
    createElement(
      "div",
      { class: "text" },
      isLinked ? linkNameInMessage(text, ...getEventSubject(group)) : text,
      createElement("div", { class: "note" }, notes.filter(Boolean).join(" · ")),
    ),
    createSeverityBadge(row),
  );
}

/* Creates the items for groups of events, with a heading before each day. */
function createEventItems(groups, options) {
  const days = Map.groupBy(groups, (group) => formatDate(group.row.at_ms));
  return [...days].flatMap(([day, groupsOfDay]) => [
    createElement("li", { class: "day" }, day),
    ...groupsOfDay.map((group) => createEventItem(group, options)),
  ]);
}

function renderEventList(events) {
  const groups = groupEvents(events).filter(
    (group) => view.showsAllEvents || group.moves.length > 0 || group.row.severity !== "info",
  );
  const moves = formatCount(events.filter((event) => event.kind === "move").length, "move");
  const nothing = view.showsAllEvents ? "Nothing happened" : "Nothing moved or failed";
  renderChildren(getElement("events-count"), events.length === EVENTS_MAX ? `at least ${moves}` : moves);
  getElement("event-more").hidden = groups.length <= view.eventLines;
  renderChildren(
    getElement("event-list"),
    createEventItems(groups.slice(0, view.eventLines), { isLinked: true }),
    groups.length === 0 && createElement("li", { class: "none" }, `${nothing} in the last ${view.period}.`),
  );
}

function setUpEventControls() {
  getElement("event-period").addEventListener("change", ({ target }) =>
    changeView({ period: target.value, eventLines: EVENT_LINES_DEFAULT }),
  );
  getElement("event-kind").addEventListener("change", ({ target }) =>
    changeView({ showsAllEvents: target.value === "all", eventLines: EVENT_LINES_DEFAULT }),
  );
  getElement("event-more").addEventListener("click", () =>
    changeView({ eventLines: view.eventLines + 4 * EVENT_LINES_DEFAULT }),
  );
}
