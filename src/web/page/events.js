/* Renders the events of the last hour, day or week: a chart of the moves and configuration changes, and a
 * list with the newest event first. Events with a common cause share one line, as in `vipctl events`. */

const CHART_BARS = 96; /* number of bars in the chart; for a day, each bar covers 15 minutes */
const EVENT_LINES_DEFAULT = 15;
let eventLinesShown = EVENT_LINES_DEFAULT;

const isFaultEvent = (event) => event.severity !== "info" && !isRecoveryEvent(event);

/* The recovery of a unit resolves no alert, so its `over` is false. */
const isRecoveryEvent = (event) => event.over || event.kind === "unit-runs";

function renderEventChart(events) {
  const end = Date.now(),
    start = getPeriodStart(),
    slice = (end - start) / CHART_BARS;
  const slices = Array.from({ length: CHART_BARS }, () => ({ planned: 0, failed: 0, changes: [] }));
  for (const event of events) {
    const of = slices[Math.min(Math.floor((event.at_ms - start) / slice), CHART_BARS - 1)];
    if (of && event.kind === "move") {
      of[isFaultEvent(event) ? "failed" : "planned"]++;
    } else if (of && event.who) {
      of.changes.push(event.text);
    }
  }
  const formatChartTime = (ms) =>
    period === "week"
      ? `${new Date(ms).toLocaleDateString("en", { weekday: "short" })} ${formatClockTime(ms)}`
      : formatClockTime(ms);
  const planned = slices.reduce((sum, of) => sum + of.planned, 0),
    failed = slices.reduce((sum, of) => sum + of.failed, 0),
    changes = slices.reduce((sum, of) => sum + of.changes.length, 0);
  const partly = known.complete > start;
  renderIfChanged(getElement("chart"), [period, slices, formatChartTime(end - (end % 900000))], () => {
    const most = Math.sqrt(Math.max(1, ...slices.map((of) => of.planned + of.failed)));
    const bars = [];
    for (const [i, of] of slices.entries()) {
      const all = of.planned + of.failed,
        height = all === 0 ? 0 : Math.max(4, (80 * Math.sqrt(all)) / most),
        red = (height * of.failed) / (all || 1);
      const time = `${formatChartTime(start + i * slice)} to ${formatChartTime(start + (i + 1) * slice)}`,
        moves = `${time}: ${formatCount(all, "move")}, ${of.failed} after failures`;
      for (const [name, size, top, text] of [
        ["unplanned", red, 88 - red, moves],
        ["planned", height - red, 88 - height, moves],
        ["change", of.changes.length > 0 ? 4 : 0, 0, `${time}: ${formatNameList(of.changes, 3)}`],
      ]) {
        if (size > 0) {
          bars.push(
            createElement(
              "rect",
              { class: name, x: i * 10 + 1, y: top, width: 8, height: size, rx: 1.5 },
              createElement("title", {}, text),
            ),
          );
        }
      }
    }
    const label = `Moves of the last ${period}: ${planned} planned, ${failed} after a failure; ${formatCount(changes, "change")} by users`;
    return [
      createElement(
        "svg",
        {
          viewBox: `0 0 ${CHART_BARS * 10} 90`,
          preserveAspectRatio: "none",
          role: "img",
          "aria-label": label,
        },
        createElement("line", { class: "floor", x1: 0, x2: CHART_BARS * 10, y1: 89, y2: 89 }),
        bars,
      ),
      createElement(
        "div",
        { class: "hours", "aria-hidden": "true" },
        [0, 1, 2, 3, 4].map((part) =>
          createElement("span", {}, part === 4 ? "now" : formatChartTime(start + (part * (end - start)) / 4)),
        ),
      ),
    ];
  });
  renderIfChanged(getElement("chart-legend"), [planned, failed, changes, partly, known.complete], () =>
    [
      createElement("span", {}, createElement("i"), `${formatCount(planned, "planned move")}`),
      createElement(
        "span",
        {},
        createElement("i", { class: "unplanned" }),
        `${formatCount(failed, "move")} after failures`,
      ),
      createElement(
        "span",
        {},
        createElement("i", { class: "change" }),
        `${formatCount(changes, "change")} by users`,
      ),
      partly
        ? createElement(
            "span",
            {},
            `shown only from ${formatClockTime(known.complete, true)}: there are too many events to show all`,
          )
        : null,
    ].filter(Boolean),
  );
}

/* Returns whether a move has the same cause as a group of events. The cause is the failure or drain of the
 * node that the VIP left, or else an earlier move from the same node for the same reason. */
function isMoveOfSameCause({ row, moves }, move) {
  if (move.kind !== "move") {
    return false;
  }
  if (moves.length > 0) {
    return moves[0].from === move.from && moves[0].reason === move.reason;
  }
  return (
    /^(fence|drain|leave)$/.test(row.kind) && row.subject === move.from && /^(crash|drain)$/.test(move.reason)
  );
}

/* Groups events by their cause. `events` is sorted oldest first, and the groups are returned newest first. */
function groupEventsByCause(events) {
  const groups = [];
  for (const event of events) {
    /* Several recent groups are searched, because two nodes may fail at the same time. */
    const group = groups.slice(0, 4).find((other) => isMoveOfSameCause(other, event));
    if (group) {
      group.moves.push(event);
    } else {
      groups.unshift({ row: event, moves: event.kind === "move" ? [event] : [] });
    }
  }
  return groups;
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

/* Returns the name of the one VIP that a group of events is about, or null if there is no such VIP. */
function getEventVipName({ row, moves }) {
  if (moves.length === 1) {
    return moves[0].subject;
  }
  return row.kind.startsWith("vip-") ? row.subject : null;
}

function createSeverityBadge(event) {
  if (isFaultEvent(event)) {
    return createBadge(event.severity, event.severity === "critical" ? "bad" : "warn");
  }
  return isRecoveryEvent(event) ? createBadge("over", "good") : createElement("span");
}

function createEventItem(group) {
  const { row, moves } = group;
  const names =
    moves.length > 1
      ? formatNameList(
          moves.map((move) => move.subject),
          3,
        )
      : null;
  const notes = [
    names,
    moves.length === 1 && moves[0].held_ms !== undefined
      ? `held after ${formatPreciseDuration(moves[0].held_ms)}`
      : null,
    row.took_ms !== undefined && row.kind !== "outage" ? `took ${formatPreciseDuration(row.took_ms)}` : null,
    row.kind === "outage" ? `for ${formatPreciseDuration(row.until - row.from)}` : null,
    row.who ? `by ${row.who}` : null,
  ];
  const text = formatEventGroupMessage(group);
  const vip = getEventVipName(group);
  const node = moves.length > 0 ? moves[0].from : row.subject;
  return createElement(
    "li",
    {},
    createElement(
      "time",
      { datetime: new Date(row.at_ms).toISOString(), title: new Date(row.at_ms).toLocaleString() },
      formatClockTime(row.at_ms, true),
    ),
    createElement(
      "div",
      { class: "text" },
      vip ? linkNameInMessage(text, "vip", vip) : linkNameInMessage(text, "node", node),
      createElement("div", { class: "note" }, notes.filter(Boolean).join(" · ")),
    ),
    createSeverityBadge(row),
  );
}

function renderEventList() {
  const events = [...known.events.values()].sort((a, b) => a.number - b.number);
  const moves = events.filter((event) => event.kind === "move");
  const all = document.querySelector("input[name=kind]:checked").value === "all";
  const groups = groupEventsByCause(events).filter(
    (group) => all || group.moves.length > 0 || group.row.severity !== "info",
  );
  const today = formatDate(Date.now());
  renderEventChart(events);
  getElement("events-count").textContent = formatCount(moves.length, "move");
  getElement("event-more").hidden = groups.length <= eventLinesShown;
  renderIfChanged(
    getElement("event-list"),
    [
      period,
      all,
      eventLinesShown,
      today,
      groups.slice(0, eventLinesShown).map(({ row, moves: of }) => [row.number, of.length]),
    ],
    () => {
      let last = today;
      const lines = [];
      for (const group of groups.slice(0, eventLinesShown)) {
        const of = formatDate(group.row.at_ms);
        if (of !== last) {
          lines.push(createElement("li", { class: "day" }, of));
        }
        last = of;
        lines.push(createEventItem(group));
      }
      return lines.length > 0
        ? lines
        : [
            createElement(
              "li",
              { class: "none" },
              all
                ? `Nothing happened in the last ${period}.`
                : `Nothing moved or failed in the last ${period}.`,
            ),
          ];
    },
  );
}

function setUpEventControls() {
  for (const choice of document.querySelectorAll("input[name=range]")) {
    choice.addEventListener("change", () => {
      eventLinesShown = EVENT_LINES_DEFAULT;
      selectEventPeriod(choice.value);
    });
  }
  for (const choice of document.querySelectorAll("input[name=kind]")) {
    choice.addEventListener("change", () => {
      eventLinesShown = EVENT_LINES_DEFAULT;
      renderEventList();
    });
  }
  getElement("event-more").addEventListener("click", () => {
    eventLinesShown += 4 * EVENT_LINES_DEFAULT;
    renderEventList();
  });
}
