/* Renders the table of VIPs, with filtering, sorting by a column, and paging. */

const COLUMNS = [
  ["name", "VIP"],
  ["address", "Address"],
  ["kind", "Kind"],
  ["owner", "Node"],
  ["state", "State"],
  ["since", "Since"],
  ["clients", "Answered in 1 min"],
  ["reason", "Reason"],
];
const URGENCY = { unheld: 0, unknown: 1, moving: 1, attaching: 1, held: 2, disabled: 3 };
const UNPAGED_VIPS_MAX = 25; /* Up to this many VIPs are shown without paging. */
const VIPS_PER_PAGE = 10;

const isServedWithoutQuorum = (vip) => vip.cause === "served-without-quorum";

/* `owner` names the node to which a VIP is assigned, even if that node is dead. */
const getHolder = (vip) => (vip.state === "held" ? vip.owner : null);
const describeHolder = (vip) => getHolder(vip) ?? (vip.state === "unknown" ? "unknown" : "nobody");
const describeKind = (vip) => (vip.stateless ? "stateless" : "exclusive");
const sumClients = (vip, key) => (vip.clients ?? []).reduce((sum, port) => sum + (port[key] ?? 0), 0);
const isPaused = (vip) => vip.paused_until_ms > 0;
const isHeldButNotServing = (vip) => vip.state === "held" && vip.serving === false;
const isVipHealthy = (vip) =>
  vip.state === "held" && vip.reached !== false && (isPaused(vip) || (vip.serving !== false && !vip.failing));

const compareAsText = (read) => (a, b) => nameCollator.compare(read(a), read(b));

/* This table has the order of each column. The default order, "", puts the VIPs with a problem first. */
const VIP_ORDERS = {
  "": (a, b) =>
    isVipHealthy(a) - isVipHealthy(b) || URGENCY[a.state] - URGENCY[b.state] || b.since_ms - a.since_ms,
  name: compareAsText((vip) => vip.name),
  address: compareAsText((vip) => vip.address),
  kind: compareAsText(describeKind),
  owner: compareAsText(describeHolder),
  state: (a, b) => URGENCY[a.state] - URGENCY[b.state],
  since: (a, b) => b.state_since_ms - a.state_since_ms,
  clients: (a, b) => sumClients(b, "recent_attempts") - sumClients(a, "recent_attempts"),
  reason: compareAsText((vip) => vip.reason),
};

/* Returns the state as the table shows it. */
function describeVipState(vip) {
  if (vip.reached === false) {
    return "unreachable";
  }
  if (vip.state === "held" && isPaused(vip)) {
    return "paused";
  }
  return isHeldButNotServing(vip) ? "not serving" : vip.state;
}

const hasVipState = (vip, state) => vip.state === state || describeVipState(vip) === state;

/* Returns the test for one word of the filter. The name of a node, a kind or a state means exactly that, or
 * the VIP or group with that name. Any other word may be a part of a name or an address. */
function createWordTest(word) {
  const states = [...getElement("vip-state").options].map((option) => option.value);
  const nodes = model.status.nodes.map((node) => node.name.toLowerCase());
  const listNames = (vip) => [vip.name, getHolder(vip) ?? "", vip.group ?? ""].map((name) => name.toLowerCase());
  if ([...states, ...nodes, "stateless", "exclusive"].includes(word)) {
    return (vip) => listNames(vip).includes(word) || describeKind(vip) === word || hasVipState(vip, word);
  }
  return (vip) => [...listNames(vip), vip.address].some((text) => text.includes(word));
}

function filterAndSortVips(vips) {
  const words = getElement("vip-text").value.toLowerCase().match(/not serving|\S+/g) ?? [];
  const tests = words.map(createWordTest);
  const state = getElement("vip-state").value;
  const direction = view.isDescending ? -1 : 1;
  return vips
    .filter((vip) => !state || hasVipState(vip, state))
    .filter((vip) => !view.holder || getHolder(vip) === view.holder)
    .filter((vip) => tests.every((matches) => matches(vip)))
    .sort((a, b) => direction * VIP_ORDERS[view.sortedBy](a, b));
}

function formatVipOwner(vip) {
  if (["moving", "attaching"].includes(vip.state) && vip.from) {
    return `${vip.from} → ${vip.owner || "?"}`;
  }
  return describeHolder(vip);
}

const formatAnswers = (answers, attempts) => `${answers.toLocaleString("en")} of ${attempts.toLocaleString("en")}`;

function formatAnsweredClients(vip) {
  if (!vip.clients?.length) {
    return "";
  }
  return formatAnswers(sumClients(vip, "recent_answers"), sumClients(vip, "recent_attempts"));
}

/* Returns the reason why a VIP is unheld, unreachable, not serving or failing a check, or null if the VIP has
 * none of these problems. */
function describeVipProblem(vip) {
  if (vip.state === "unheld" || vip.reached === false) {
    return vip.why;
  }
  if (isPaused(vip)) {
    return null;
  }
  if (isHeldButNotServing(vip)) {
    return vip.serving_why;
  }
  return vip.failing ? `fails ${vip.failing.join(", ")}` : null;
}

function createVipStateBadge(vip) {
  if (describeVipState(vip) !== vip.state) {
    return createBadge(describeVipState(vip), STATE_TONES[describeVipState(vip)] ?? "bad");
  }
  /* The row's reason says that there is no quorum. */
  return isServedWithoutQuorum(vip) ? createBadge("held", STATE_TONES.moving) : createBadge(vip.state);
}

const formatVipUnits = (vip) => `${vip.unit.join(", ")}${vip.unit_state ? ` (${vip.unit_state})` : ""}`;

const describePause = (vip) => (isPaused(vip) ? `${formatRoughDuration(vip.pause_left_ms)} left` : null);
const describeVipReason = (vip) => describePause(vip) ?? (vip.why || describeMoveReason(vip));

function createVipRow(vip) {
  const why = describeVipProblem(vip);
  const clients = formatAnsweredClients(vip);
  return createElement(
    "tr",
    {},
    createElement(
      "th",
      { scope: "row", title: vip.name },
      createDetailLink("vip", vip.name),
      vip.unit ? createElement("small", { class: "units" }, formatVipUnits(vip)) : null,
    ),
    createElement("td", { "data-of": "address" }, vip.address),
    createElement("td", { "data-of": "kind" }, describeKind(vip)),
    createElement("td", { "data-of": "owner", "data-none": !getHolder(vip) }, formatVipOwner(vip)),
    createElement("td", { "data-of": "state" }, createVipStateBadge(vip)),
    createElement("td", { "data-of": "since" }, createAgeElement(vip.state_since_ms)),
    createElement("td", { "data-of": "clients", "data-none": !clients }, clients),
    createElement("td", { "data-of": "reason", class: why ? "why" : null }, why || describeVipReason(vip)),
  );
}

function renderVipHeadings() {
  for (const cell of getElement("vip-table").tHead.rows[0].cells) {
    if (cell.dataset.of === view.sortedBy) {
      cell.setAttribute("aria-sort", view.isDescending ? "descending" : "ascending");
    } else {
      cell.removeAttribute("aria-sort");
    }
  }
}

function renderVipPager(nMatching, size) {
  const range = [view.firstVip + 1, Math.min(view.firstVip + size, nMatching), nMatching];
  const [first, last, total] = range.map((number) => number.toLocaleString("en"));
  getElement("vip-pages").hidden = nMatching <= size;
  renderChildren(getElement("vip-range"), `${first}–${last} of ${total}`);
  getElement("vip-before").disabled = view.firstVip === 0;
  getElement("vip-after").disabled = view.firstVip + size >= nMatching;
}

function renderVipTable(all) {
  const vips = filterAndSortVips(all);
  const total = all.length.toLocaleString("en");
  const size = all.length > UNPAGED_VIPS_MAX ? VIPS_PER_PAGE : UNPAGED_VIPS_MAX;
  view.firstVip = Math.min(view.firstVip, Math.max(0, Math.floor((vips.length - 1) / size) * size));
  renderChildren(
    getElement("vips-count"),
    vips.length < all.length ? `${vips.length.toLocaleString("en")} of ${total}` : total,
  );
  getElement("vip-filter").hidden = all.length === 0;
  getElement("vip-holder").hidden = !view.holder;
  renderChildren(getElement("vip-holder"), `Held by ${view.holder} ✕`);
  getElement("vip-table").hidden = vips.length === 0;
  getElement("vip-none").hidden = vips.length > 0;
  renderChildren(
    getElement("vip-none"),
    all.length > 0 ? "No VIP matches the filter." : "There are no VIPs yet: vipctl vip add 10.0.0.50/24 --name web",
  );
  renderVipHeadings();
  renderVipPager(vips.length, size);
  renderChildren(
    getElement("vip-table").tBodies[0],
    vips.slice(view.firstVip, view.firstVip + size).map(createVipRow),
  );
}

/* Handles a click on a column heading: the order goes from ascending to descending, and then back to the
 * default order. */
function cycleSortOrder(column) {
  if (view.sortedBy !== column) {
    changeView({ sortedBy: column, isDescending: false, firstVip: 0 });
  } else if (!view.isDescending) {
    changeView({ isDescending: true, firstVip: 0 });
  } else {
    changeView({ sortedBy: "", isDescending: false, firstVip: 0 });
  }
}

/* Shows exactly the VIPs that a node holds, or all VIPs if `holder` is "". */
function filterVipsByHolder(holder) {
  getElement("vip-filter").reset();
  changeView({ holder, firstVip: 0 });
}

function openClickedVip({ target }) {
  if (!target.closest("a") && getSelection().isCollapsed) {
    target.closest("tr").querySelector("a").click();
  }
}

function setUpVipTable() {
  const { tHead, tBodies } = getElement("vip-table");
  for (const [of, name] of COLUMNS) {
    const button = createElement("button", { type: "button", onclick: () => cycleSortOrder(of) }, name);
    tHead.rows[0].append(createElement("th", { scope: "col", "data-of": of }, button));
  }
  tBodies[0].addEventListener("click", openClickedVip);
  getElement("vip-text").addEventListener("input", () => changeView({ firstVip: 0 }));
  getElement("vip-state").addEventListener("change", () => changeView({ firstVip: 0 }));
  getElement("vip-holder").addEventListener("click", () => filterVipsByHolder(""));
  getElement("vip-filter").addEventListener("submit", (event) => event.preventDefault());
  for (const [id, step] of [
    ["vip-before", -VIPS_PER_PAGE],
    ["vip-after", VIPS_PER_PAGE],
  ]) {
    getElement(id).addEventListener("click", () => {
      changeView({ firstVip: Math.max(0, view.firstVip + step) });
      getElement("vips").scrollIntoView();
    });
  }
  document.addEventListener("keydown", (event) => {
    if (
      event.key === "/" &&
      !event.ctrlKey &&
      !event.metaKey &&
      !event.altKey &&
      !/^(INPUT|SELECT|TEXTAREA)$/.test(event.target.tagName) &&
      !getElement("detail").open
    ) {
      event.preventDefault();
      getElement("vip-text").focus();
    }
  });
}
