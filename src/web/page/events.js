/* The last hour, day or week: a chart of its moves and of what users changed, and what happened, latest first. What has one cause is one line, as in `vipctl events`. */

const SLICES = 96; /* of a day: each has 15 minutes */
const SHOWN = 15;
let shown = SHOWN;

const isFault = (event) => event.severity !== "info" && !event.over;

function showChart(events) {
  const end = Date.now(), start = begin(), slice = (end - start) / SLICES;
  const slices = Array.from({ length: SLICES }, () => ({ planned: 0, failed: 0, changes: [] }));
  for (const event of events) {
    const of = slices[Math.min(Math.floor((event.at_ms - start) / slice), SLICES - 1)];
    if (of && event.kind === "move") {
      of[isFault(event) ? "failed" : "planned"]++;
    } else if (of && event.who) {
      of.changes.push(event.text);
    }
  }
  const when = (ms) => (range === "week" ? `${new Date(ms).toLocaleDateString("en", { weekday: "short" })} ${clock(ms)}` : clock(ms));
  const planned = slices.reduce((sum, of) => sum + of.planned, 0), failed = slices.reduce((sum, of) => sum + of.failed, 0), changes = slices.reduce((sum, of) => sum + of.changes.length, 0);
  const partly = known.complete > start;
  show($("chart"), [range, slices, when(end - end % 900000)], () => {
    const most = Math.sqrt(Math.max(1, ...slices.map((of) => of.planned + of.failed)));
    const bars = [];
    for (const [i, of] of slices.entries()) {
      const all = of.planned + of.failed, height = all === 0 ? 0 : Math.max(4, 80 * Math.sqrt(all) / most), red = height * of.failed / (all || 1);
      const time = `${when(start + i * slice)} to ${when(start + (i + 1) * slice)}`, moves = `${time}: ${plural(all, "move")}, ${of.failed} after failures`;
      for (const [name, size, top, text] of [["unplanned", red, 88 - red, moves], ["planned", height - red, 88 - height, moves], ["change", of.changes.length > 0 ? 4 : 0, 0, `${time}: ${few(of.changes, 3)}`]]) {
        if (size > 0) {
          bars.push(h("rect", { class: name, x: i * 10 + 1, y: top, width: 8, height: size, rx: 1.5 }, h("title", {}, text)));
        }
      }
    }
    const label = `Moves of the last ${range}: ${planned} planned, ${failed} after failures; ${plural(changes, "change")} by users`;
    return [h("svg", { viewBox: `0 0 ${SLICES * 10} 90`, preserveAspectRatio: "none", role: "img", "aria-label": label }, h("line", { class: "floor", x1: 0, x2: SLICES * 10, y1: 89, y2: 89 }), bars),
      h("div", { class: "hours", "aria-hidden": "true" }, [0, 1, 2, 3, 4].map((part) => h("span", {}, part === 4 ? "now" : when(start + part * (end - start) / 4))))];
  });
  show($("chart-legend"), [planned, failed, changes, partly, known.complete], () => [h("span", {}, h("i"), `${plural(planned, "planned move")}`),
    h("span", {}, h("i", { class: "unplanned" }), `${plural(failed, "move")} after failures`), h("span", {}, h("i", { class: "change" }), `${plural(changes, "change")} by users`),
    partly ? h("span", {}, `only since ${clock(known.complete, true)}: there were more events than are shown`) : null].filter(Boolean));
}

/* Whether the move is for the same cause as what is in the group: the failure or the drain of its node, or moves from there for the same reason. */
function belongs({ row, moves }, move) {
  return move.kind === "move" && (moves.length > 0 ? moves[0].from === move.from && moves[0].reason === move.reason
    : /^(fence|drain|leave)$/.test(row.kind) && row.subject === move.from && /^(crash|drain)$/.test(move.reason));
}

/* Latest first; `events` are the other way round. */
function causesOf(events) {
  const groups = [];
  for (const event of events) {
    const group = groups.slice(0, 4).find((other) => belongs(other, event)); /* two nodes may fail at once */
    if (group) {
      group.moves.push(event);
    } else {
      groups.unshift({ row: event, moves: event.kind === "move" ? [event] : [] });
    }
  }
  return groups;
}

/* "node b failed; 25 VIPs moved to 11 nodes" */
function sentenceOf({ row, moves }) {
  if (moves.length === 0 || (row === moves[0] && moves.length === 1)) {
    return row.text;
  }
  const nodes = [...new Set(moves.map((move) => move.to).filter(Boolean))], nowhere = moves.filter((move) => !move.to).length;
  const to = nodes.length === 1 ? ` to ${nodes[0]}` : ` to ${nodes.length} nodes`;
  const [cause, ...why] = row.text.split(": ");
  const what = moves.length === 1 ? `VIP ${moves[0].subject} ${nowhere > 0 ? "has no node" : `moved${to}`}`
    : nodes.length === 0 ? `${nowhere} VIPs have no node`
      : `${plural(moves.length - nowhere, "VIP")} moved${to}${nowhere > 0 ? `; ${nowhere} ${nowhere === 1 ? "has" : "have"} no node` : ""}`;
  return row === moves[0] ? [what, ...why].join(": ") : `${cause}; ${what}`;
}

function lineOf(group) {
  const { row, moves } = group;
  const names = moves.length > 1 ? few(moves.map((move) => move.subject), 3) : null;
  const notes = [names, moves.length === 1 && moves[0].held_ms !== undefined ? `held after ${short(moves[0].held_ms)}` : null, row.took_ms !== undefined && row.kind !== "outage" ? `took ${short(row.took_ms)}` : null,
    row.kind === "outage" ? `for ${short(row.until - row.from)}` : null, row.who ? `by ${row.who}` : null];
  const text = sentenceOf(group), vip = moves.length === 1 ? moves[0].subject : row.kind.startsWith("vip-") ? row.subject : null;
  return h("li", {}, h("time", { datetime: new Date(row.at_ms).toISOString(), title: new Date(row.at_ms).toLocaleString() }, clock(row.at_ms, true)),
    h("div", { class: "text" }, vip ? linked(text, "vip", vip) : linked(text, "node", moves.length > 0 ? moves[0].from : row.subject), h("div", { class: "note" }, notes.filter(Boolean).join(" · "))),
    isFault(row) ? pill(row.severity, row.severity === "critical" ? "bad" : "warn") : row.over ? pill("over", "good") : h("span"));
}

function showEvents() {
  const events = [...known.events.values()].sort((a, b) => a.number - b.number);
  const moves = events.filter((event) => event.kind === "move");
  const all = document.querySelector("input[name=kind]:checked").value === "all";
  const groups = causesOf(events).filter((group) => all || group.moves.length > 0 || group.row.severity !== "info");
  const today = day(Date.now());
  showChart(events);
  $("events-count").textContent = plural(moves.length, "move");
  $("event-more").hidden = groups.length <= shown;
  show($("event-list"), [range, all, shown, today, groups.slice(0, shown).map(({ row, moves: of }) => [row.number, of.length])], () => {
    let last = today;
    const lines = [];
    for (const group of groups.slice(0, shown)) {
      const of = day(group.row.at_ms);
      if (of !== last) {
        lines.push(h("li", { class: "day" }, of));
      }
      last = of;
      lines.push(lineOf(group));
    }
    return lines.length > 0 ? lines : [h("li", { class: "none" }, all ? `Nothing happened in the last ${range}.` : `Nothing moved or failed in the last ${range}.`)];
  });
}

function prepareEvents() {
  for (const choice of document.querySelectorAll("input[name=range]")) {
    choice.addEventListener("change", () => { shown = SHOWN; chooseRange(choice.value); });
  }
  for (const choice of document.querySelectorAll("input[name=kind]")) {
    choice.addEventListener("change", () => { shown = SHOWN; showEvents(); });
  }
  $("event-more").addEventListener("click", () => { shown += 4 * SHOWN; showEvents(); });
}
