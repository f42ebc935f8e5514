/* Renders the dialog that explains the state of one VIP, node, check or service. The fragment of the page's URL
 * names that object, so that users can share a link to the dialog. */

const PLAN_ROWS_SHOWN_MAX = 8;

const createFactList = (list) =>
  createElement(
    "dl",
    { class: "facts" },
    list
      .filter(([, value]) => value !== null && value !== undefined && value !== "")
      .flatMap(([name, value]) => [createElement("dt", {}, name), createElement("dd", {}, value)]),
  );
const createReasonItem = (is, text, ...rest) =>
  createElement(
    "li",
    { "data-is": is },
    createToneSymbol(is),
    createElement("span", {}, createElement("b", {}, text), ...rest),
  );

/* Creates the list items that explain why each node is or is not chosen for a VIP. Nodes with the same reason
 * share one item, because a cluster may have 64 nodes. */
function createPlacementReasons(nodes) {
  const lines = new Map();
  for (const node of nodes) {
    const key = `${node.chosen} ${node.because}`;
    lines.set(key, { ...node, names: [...(lines.get(key)?.names || []), node.node] });
  }
  return [...lines.values()]
    .sort((a, b) => b.chosen - a.chosen)
    .map(({ chosen, because, names }) =>
      createReasonItem(
        chosen ? "good" : "calm",
        formatNameList(names, NODES_NAMED_MAX),
        `: ${because}`,
      ),
    );
}

/* Creates the list of the cluster's problems that concern one object. Returns null if there are none. */
function createProblemListFor(key, name) {
  const problems = model.status.problems.filter((problem) => problem[key] === name);
  return problems.length > 0
    ? createElement("ul", { class: "problems" }, problems.map(createProblemItem))
    : null;
}

function describeLossOfQuorum(status) {
  if (status.all_stateless) {
    return "The cluster would lose its quorum, which its VIPs do not need";
  }
  return `The cluster would lose its quorum, and all ${status.has_stateless ? "exclusive " : ""}VIPs would be down`;
}

/* Creates a heading and a list. Returns null if there are no items. */
const createSection = (heading, items, listClass = "reasons") =>
  items.length > 0 ? [createElement("h3", {}, heading), createElement("ul", { class: listClass }, items)] : null;

function createCheckVerdict({ name, passes, fails }) {
  const link = createDetailLink("check", name);
  if (fails.length > 0) {
    return createReasonItem("bad", link, `: fails on ${formatNameList(fails, NODES_NAMED_MAX)}`);
  }
  if (passes.length > 0) {
    return createReasonItem("good", link, `: passes on ${formatNameList(passes, NODES_NAMED_MAX)}`);
  }
  return createReasonItem("calm", link, ": unknown");
}

function createClientRow({ port, protocol, attempts, answers, refusals, recent_answers = 0, recent_attempts = 0 }) {
  return createElement(
    "tr",
    {},
    createElement("th", { scope: "row" }, `${port}/${protocol}`),
    [attempts, answers, refusals].map((count) => createElement("td", {}, count.toLocaleString("en"))),
    createElement("td", {}, formatAnswers(recent_answers, recent_attempts)),
  );
}

function createClientSection({ clients }) {
  if (!clients) {
    return null;
  }
  return [
    createElement("h3", {}, "Clients since the VIP came to its node"),
    clients.length > 0
      ? createTable(["Port", "Attempts", "Answers", "Refusals", "Answered in 1 min"], clients.map(createClientRow))
      : createElement("p", {}, "No port has answered a client yet."),
  ];
}

const READINESS_TONES = { works: "good", fails: "bad", unknown: "calm" };

function createReadinessRow({ port, protocol, node, state, why }) {
  return createElement(
    "tr",
    {},
    createElement("th", { scope: "row" }, `${port}/${protocol}`),
    [createDetailLink("node", node), createBadge(state, READINESS_TONES[state]), why].map((content) =>
      createElement("td", {}, content),
    ),
  );
}

function createReadinessSection({ readiness }) {
  if (!readiness?.length) {
    return null;
  }
  return [
    createElement("h3", {}, "Would clients be served on each node?"),
    createTable(["Port", "Node", "State", "Why"], readiness.map(createReadinessRow)),
  ];
}

function createVipFacts(vip, explanation) {
  const holder = getHolder(vip);
  const unpin = createCommandBox({ command: `vipctl vip set ${vip.name} --unpin` });
  return createFactList([
    ["State", [createVipStateBadge(vip), " ", createSinceText(vip.state_since_ms)]],
    ["Held by", holder ? createDetailLink("node", holder) : describeHolder(vip)],
    ["Assigned to", vip.owner && !holder ? createDetailLink("node", vip.owner) : null],
    ["Why", vip.why || describeMoveReason(vip)],
    ["Kind", [describeKind(vip), vip.becoming_exclusive && ", but not on every node yet"]],
    ["Pinned", vip.pinned && [`to ${vip.pinned} until you run:`, unpin]],
    ["Paused", describePause(vip)],
    ["Address", vip.address],
    ["Interface", vip.dev],
    ["Not serving", vip.serving_why],
    ["Units", vip.unit && formatVipUnits(vip)],
    ["Group", vip.group],
    ["Last move", createAgeElement(vip.since_ms)],
    ["Other hosts", explanation?.hosts],
  ]);
}

const createHistorySection = (events) =>
  createSection("History", createEventItems(groupEvents(events), { isLinked: false }), "events");

const createUnknownItem = () => createReasonItem("calm", "unknown", `, because ${model.status.node} has no quorum`);

/* Without a quorum, the planner knows only the past. The link still decides who holds a stateless VIP. */
function createPlacementSection(vip, explanation) {
  const isKnown = model.status.quorum || isServedWithoutQuorum(vip);
  return createSection(
    getHolder(vip) ? "Why it is on this node" : "Which node could hold it",
    isKnown ? createPlacementReasons(explanation?.nodes ?? []) : [createUnknownItem()],
  );
}

function createVipDetails(vip) {
  const explanation = getPartValue("explanation");
  return [
    createProblemListFor("vip", vip.name),
    createVipFacts(vip, explanation),
    createReadinessSection(vip),
    createClientSection(vip),
    createPlacementSection(vip, explanation),
    createSection("Checks", (explanation?.checks ?? []).map(createCheckVerdict)),
    createHistorySection(vip.history),
  ];
}

function createPlannedMoves({ moves, rows }) {
  const shown = rows.slice(0, PLAN_ROWS_SHOWN_MAX).map((row) => `${row.vip} to ${row.to}`);
  return createReasonItem(
    "calm",
    formatCount(moves, "VIP"),
    " would move to other nodes",
    shown.length > 0 && `: ${shown.join(", ")}`,
    moves > shown.length && ", …",
  );
}

/* Creates the list items that say what the failure of a node would cause. */
function createPlanItems(plan) {
  if (plan.error) {
    return [createReasonItem("calm", "", plan.error)];
  }
  const nowhere =
    plan.nowhere.length > 0 &&
    createReasonItem("bad", "", `No node could hold ${formatNameList(plan.nowhere, PLAN_ROWS_SHOWN_MAX)}`);
  const unready = (plan.unready ?? []).map(({ text }) => createReasonItem("bad", "No node is ready: ", text));
  if (!plan.quorum) {
    return [createReasonItem("bad", "", describeLossOfQuorum(model.status)), nowhere, unready];
  }
  return [
    createReasonItem("good", "", `${plan.voters_left} of ${plan.voters} voters would remain, which is a quorum`),
    nowhere,
    unready,
    createPlannedMoves(plan),
    plan.services
      .slice(0, PLAN_ROWS_SHOWN_MAX)
      .map((service) => createReasonItem("calm", `Service ${service.name}: `, service.text)),
  ];
}

function createRequirementSection(node, canHold, checks) {
  if (node.vips_unknown) {
    return createSection("Whether this node can hold VIPs", [createUnknownItem()]);
  }
  return createSection(
    canHold ? "This node can hold VIPs" : "This node cannot hold VIPs",
    checks
      .filter((check) => STATE_TONES[node.status] !== "bad" || !check.ok)
      .map((check) => createReasonItem(check.ok ? "good" : "bad", "", check.text)),
  );
}

function createNodeDetails({ node, can_hold: canHold, checks }) {
  const isGone = STATE_TONES[node.status] === "bad" || node.vips_unknown;
  const plan = isGone ? null : getPartValue("plan");
  const vipsLink = createElement(
    "a",
    { href: "#vips", "data-node": node.name, onclick: ({ target }) => filterVipsByHolder(target.dataset.node) },
    formatCount(node.vips, "VIP"),
  );
  return [
    createProblemListFor("node", node.name),
    createFactList([
      ["Status", [createBadge(node.status), node.since_ms > 0 && [" ", createSinceText(node.since_ms)]]],
      ["Why", node.why],
      ["VIPs", node.vips_unknown ? "unknown" : vipsLink],
      ["Role", `${node.witness ? "witness, " : ""}${node.role}${node.leader ? ", leader" : ""}`],
      ["Address", node.address],
      ["Version", node.version],
      ["Elsewhere", createNodePageLink(node)[0]],
    ]),
    createRequirementSection(node, canHold, checks),
    plan && createSection("If this node fails", createPlanItems(plan)),
  ];
}

function createCheckDetails(check) {
  const interval = formatPreciseDuration(check.every_ms);
  return [
    createFactList([
      ["Checks", `${check.kind} ${check.target}`],
      ["Runs", `every ${interval}, with a timeout of ${formatPreciseDuration(check.timeout_ms)}`],
      ["Results", createElement("div", { class: "steps" }, createCheckBadges(check))],
      ["Needed by", formatNameList(check.required_by, NODES_NAMED_MAX) || "nothing"],
    ]),
    createSection(
      "Output where it fails",
      createCheckOutputs(check).map((output) => createReasonItem("bad", "", output)),
    ),
  ];
}

function createServiceDetails(service) {
  const backends = listKnownBackends(service);
  const history = getPartValue("history");
  return [
    createProblemListFor("service", service.name),
    createFactList([
      ["State", [createServiceBadge(backends), describeFailureOfAllBackends(service)]],
      ["VIPs", service.vips.map((name) => [createDetailLink("vip", name), " "])],
      ["Ports", formatServicePorts(service)],
      ["Mode", service.mode],
      ["Checked from", service.node && !service.local ? createDetailLink("node", service.node) : null],
    ]),
    createElement("h3", {}, "Backends"),
    createBackendTable(backends),
    Array.isArray(history) && createHistorySection(history),
  ];
}

const DETAIL_CREATORS = {
  vip: createVipDetails,
  node: createNodeDetails,
  check: createCheckDetails,
  service: createServiceDetails,
};

function createDetails(kind) {
  const object = getPartValue("detail");
  if (!object || !model.status) {
    return createElement("p", {}, "…");
  }
  if (object.error) {
    return [createElement("p", {}, createElement("strong", {}, object.error)), createElement("p", {}, object.hint)];
  }
  return DETAIL_CREATORS[kind](object);
}

function renderDetailDialog() {
  const dialog = getElement("detail");
  if (!view.detail) {
    dialog.close();
    return;
  }
  renderChildren(getElement("detail-title"), view.detail.name);
  renderChildren(getElement("detail-body"), createDetails(view.detail.kind));
  if (!dialog.open) {
    dialog.showModal();
    getElement("detail-title").focus();
  }
}

/* Returns the kind and the name of the object that the page's URL names, or null. */
function parseDetailUrl() {
  const [, kind, name] = /^#(vip|node|check|service)\/(.+)$/.exec(location.hash) ?? [];
  if (!kind) {
    return null;
  }
  try {
    return { kind, name: decodeURIComponent(name) };
  } catch {
    return { kind, name }; /* A URL that was typed by hand may have invalid escapes. */
  }
}

function closeDetailDialog() {
  history.replaceState(null, "", location.pathname);
  changeView({ detail: null });
}

function setUpDetailDialog() {
  const dialog = getElement("detail");
  dialog.addEventListener("cancel", closeDetailDialog);
  dialog.addEventListener("click", ({ target }) => {
    if (target === dialog || target.id === "detail-close") {
      closeDetailDialog();
    }
  });
  window.addEventListener("hashchange", () => {
    changeView({ detail: parseDetailUrl() });
    dialog.scrollTop = 0;
  });
  view.detail = parseDetailUrl();
}
