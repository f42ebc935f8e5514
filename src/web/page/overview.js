/* Renders the overview of the cluster: problems, key figures, operations in progress, nodes, checks and
 * services. */

const SIMILAR_SHOWN_MAX = 3; /* number of similar problems, or of names in a list, that are shown individually */
const LOSSES_SHOWN_MAX = 5;
const NODES_NAMED_MAX = 12; /* A larger cluster is shown in a compact form. */

function rememberExpansion({ target }) {
  if (target.open) {
    view.expandedProblemKinds.add(target.dataset.kind);
  } else {
    view.expandedProblemKinds.delete(target.dataset.kind);
  }
}

/* Creates the list of problems in the cluster's order, which puts causes first. If there are many problems of
 * one kind, all but the first few are collapsed. */
function createProblemList(problems) {
  const kinds = new Map();
  for (const problem of problems) {
    kinds.set(problem.check, [...(kinds.get(problem.check) || []), problem]);
  }
  return createElement(
    "ul",
    { class: "problems" },
    [...kinds].flatMap(([of, kind]) => [
      ...kind.slice(0, SIMILAR_SHOWN_MAX).map(createProblemItem),
      kind.length > SIMILAR_SHOWN_MAX
        ? createElement(
            "li",
            { class: "more" },
            createElement(
              "details",
              { "data-kind": of, open: view.expandedProblemKinds.has(of), ontoggle: rememberExpansion },
              createElement("summary", {}, `${kind.length - SIMILAR_SHOWN_MAX} more of this kind`),
              createElement(
                "ul",
                { class: "problems" },
                kind.slice(SIMILAR_SHOWN_MAX).map(createProblemItem),
              ),
            ),
          )
        : null,
    ]),
  );
}

const hasUnservedVip = ({ outages, problems }) =>
  outages > 0 || problems.some((problem) => problem.cause === "vip-not-serving");

const capitalise = (text) => text[0].toUpperCase() + text.slice(1);

function formatHealthHeadline(status) {
  const { quorum, summary, vips, problems } = status;
  if (!quorum) {
    return summary ? `No quorum: ${summary.text}` : "This node has no quorum";
  }
  if (problems.length === 0 && !hasUnservedVip(status)) {
    return vips.total === 0 ? "The cluster is ready" : "All VIPs are held";
  }
  if (summary?.advice) {
    return capitalise(summary.text);
  }
  if (vips.unheld > 0 || hasUnservedVip(status)) {
    return "Not every VIP is serving its clients";
  }
  const wrong = `${formatCount(problems.length, "problem needs", "problems need")} attention`;
  return summary ? `${capitalise(summary.text)}, but ${wrong}` : wrong;
}

/* Creates the next step, which follows the headline. */
function createNextStep(summary) {
  if (!summary?.advice) {
    return null;
  }
  return createElement(
    "div",
    { class: "next" },
    createElement("p", {}, summary.advice),
    summary.command ? createCommandBox(summary) : null,
  );
}

/* Creates a link to the web page of another node. The link exists only if this page was opened at its own
 * node's address, because only then can the other node's page be expected at that node's address. */
function createNodePageLink({ name, address }) {
  const stripPort = (at) => at.replace(/:\d+$/, ""),
    own = model.status.nodes.find((node) => node.name === model.status.node);
  return own && own.name !== name && stripPort(own.address) === location.hostname
    ? [
        createElement(
          "a",
          { href: `${location.protocol}//${stripPort(address)}${location.port && ":"}${location.port}/` },
          `Status page of ${name}`,
        ),
        " ",
      ]
    : [];
}

/* Returns the words that limit the verdict "OK". What is down already does not count in the redundancy. */
function describeScopeOfRedundancy({ vips, problems }) {
  if (problems.some((problem) => ["backends-failing", "backends-drained"].includes(problem.cause))) {
    return vips.unheld > 0 ? " for the VIPs and services that work" : " for the services that work";
  }
  return vips.unheld > 0 ? " for the VIPs that are held" : "";
}

/* Returns what the failure of one node would cost, in the words of `vipctl status`. */
function describeLoss(status, { node, quorum, unheld, vips, service, standby, unready, last_resort }) {
  if (!quorum && !status.all_stateless) {
    const lostVips = status.has_stateless ? "exclusive VIPs" : "VIPs";
    return status.pair
      ? `If ${node} fails, ${lostVips} are down until you run vipctl takeover.`
      : `If ${node} fails, the cluster loses its quorum and all ${lostVips} go down.`;
  }
  if (unheld > 0) {
    const more = unheld > vips.length ? ` and ${unheld - vips.length} more` : "";
    const holder = last_resort ? "only an unhealthy node" : "no node";
    return `If ${node} fails, ${holder} can hold ${vips.join(", ")}${more}.`;
  }
  if (!service) {
    const port = `${unready.port}/${unready.protocol}`;
    return `If ${node} fails, ${unready.node} takes VIP ${unready.vip} over, and port ${port} gets no answer.`;
  }
  if (standby) {
    return `If ${node} fails, ${standby} may take over, and all backends of service ${service} fail their check there.`;
  }
  return `If ${node} fails, service ${service} has no working backend.`;
}

/* Returns sentences about which node failures the cluster would survive. */
function describeRedundancy(status) {
  const { survives, losses, pair } = status;
  if (survives) {
    const assumption = pair?.gateway ? ", if the gateway stays up" : "";
    return [`Redundancy is OK${describeScopeOfRedundancy(status)}: any one node can fail${assumption}.`];
  }
  if (survives !== false) {
    return ["Redundancy is unknown at the moment."];
  }
  const sentences = losses.slice(0, LOSSES_SHOWN_MAX).map((loss) => describeLoss(status, loss));
  if (losses.length > LOSSES_SHOWN_MAX) {
    sentences.push(`Other nodes whose failure would take VIPs down: ${losses.length - LOSSES_SHOWN_MAX}`);
  }
  return sentences;
}

/* Returns for how many milliseconds some VIP was down. The outages of different VIPs may overlap. */
function sumDowntime(outages) {
  let total = 0;
  let counted = 0;
  for (const { from, until } of outages.toSorted((a, b) => a.from - b.from)) {
    total += Math.max(until - Math.max(from, counted), 0);
    counted = Math.max(counted, until);
  }
  return total;
}

const listShownProblems = (status) => status.problems.filter((problem) => !problem.duplicate);

function getHealthTone(status) {
  const isCutOff = !status.quorum && !status.served_without_quorum;
  if (status.vips.unheld > 0 || isCutOff || hasUnservedVip(status)) {
    return "bad";
  }
  return listShownProblems(status).length > 0 ? "warn" : "good";
}

function formatOutageDurations(outages) {
  if (outages.length === 0) {
    return "";
  }
  const total = formatPreciseDuration(sumDowntime(outages));
  const durations = outages.map(({ from, until }) => until - from);
  return outages.length === 1
    ? ` · ${total}`
    : ` · ${total}, longest ${formatPreciseDuration(Math.max(...durations))}`;
}

const createFigure = (name, value, rest) =>
  createElement(
    "div",
    {},
    createElement("dt", {}, name),
    createElement("dd", {}, value.toLocaleString("en"), createElement("small", {}, rest)),
  );

function createOutageFigure(status) {
  const outages = getPartValue("outages");
  const name = `Outages, last ${view.period}`;
  if (!outages) {
    return createFigure(name, "?", "");
  }
  const rest = hasUnservedVip(status) ? " ended · one is ongoing" : formatOutageDurations(outages);
  return createFigure(name, outages.length, rest);
}

function createKeyFigures(status) {
  const { quorum, vips, nodes, services } = status;
  /* A drained node counts as up. */
  const up = nodes.filter((node) => STATE_TONES[node.status] !== "bad" && node.status !== "unknown").length;
  const enabled = vips.total - vips.disabled;
  return createElement(
    "dl",
    { class: "figures aged" },
    createFigure("VIPs held", quorum ? vips.held : "?", ` of ${enabled.toLocaleString("en")}`),
    createFigure("Nodes up", quorum ? up : "?", ` of ${nodes.length}`),
    services && createFigure("Backends up", quorum ? services.up : "?", ` of ${services.backends}`),
    createOutageFigure(status),
  );
}

function renderHealthSummary(status) {
  const problems = listShownProblems(status);
  const notes = status.quorum ? describeRedundancy(status) : [status.nodes.map(createNodePageLink)];
  renderChildren(
    getElement("health"),
    createElement(
      "div",
      { class: "health aged", "data-is": getHealthTone(status) },
      createElement("p", { class: "headline" }, formatHealthHeadline({ ...status, problems })),
      createNextStep(status.summary),
      notes.map((note) => createElement("p", { class: "under" }, note)),
      problems.length > 0 ? createProblemList(problems) : null,
    ),
    createKeyFigures(status),
  );
}

function createMaintenanceProgress({ state, done, n, node, step, why, who }) {
  const steps = getPartValue("maintenance")?.nodes ?? [];
  return createElement(
    "div",
    { class: "work aged" },
    createElement("strong", {}, `Maintenance ${state}: ${done} of ${formatCount(n, "node")} done`),
    node ? ` · ${node} is ${step === "running" ? "running the maintenance command" : step}` : "",
    why ? ` · ${why}` : "",
    ` · by ${who}`,
    createElement("progress", { max: n, value: done, "aria-label": "Nodes maintained" }),
    createElement(
      "div",
      { class: "steps" },
      steps.map((row) => createBadge(`${row.name}: ${row.state}`, STATE_TONES[row.state])),
    ),
  );
}

const createDrainProgress = ({ name, owns, kept_connections: kept }) =>
  createElement(
    "div",
    { class: "work aged" },
    createElement("strong", {}, `${name} is being drained`),
    ` · ${formatCount(owns, "VIP")} still there`,
    kept > 0 ? ` · ${formatCount(kept, "connection")} still open` : null,
  );

function renderOperationsInProgress({ nodes, maintenance }) {
  const draining = nodes.filter((node) => node.status === "draining");
  getElement("progress").hidden = draining.length === 0 && !maintenance;
  renderChildren(
    getElement("progress"),
    maintenance && createMaintenanceProgress(maintenance),
    draining.map(createDrainProgress),
  );
}

/* Returns the sort key that puts failed nodes first, followed by nodes with a warning. */
function getNodeSortRank(node) {
  if (STATE_TONES[node.status] === "bad") {
    return 0;
  }
  return STATE_TONES[node.status] === "warn" ? 1 : 2;
}

function formatNodeRole(node, isCompact) {
  if (node.leader) {
    return " · leader";
  }
  return isCompact ? "" : ` · ${node.role}`;
}

const createSinceText = (ms) => [`since ${formatTimeOrDate(ms)} (`, createAgeElement(ms), ")"];

function describeVipsOfNode(node) {
  if (node.witness) {
    return "witness";
  }
  return node.vips_unknown ? "VIPs unknown" : formatCount(node.vips, "VIP");
}

function createNodeCard(node, isCompact) {
  const showsSince = node.since_ms > 0 && (!isCompact || node.status !== "up");
  return createElement(
    "li",
    { class: "aged", "data-is": STATE_TONES[node.status] },
    createElement(
      "a",
      { href: buildDetailUrl("node", node.name) },
      createElement("span", { class: "name" }, createElement("span", {}, node.name), createBadge(node.status)),
      createElement(
        "span",
        { class: "what" },
        describeVipsOfNode(node),
        formatNodeRole(node, isCompact),
      ),
      showsSince ? createElement("span", { class: "what" }, createSinceText(node.since_ms)) : null,
      createElement("span", { class: "what more" }, node.address),
    ),
  );
}

function renderNodeList({ nodes }) {
  const isCompact = nodes.length > NODES_NAMED_MAX;
  const sorted = nodes.toSorted(
    (a, b) => getNodeSortRank(a) - getNodeSortRank(b) || nameCollator.compare(a.name, b.name),
  );
  renderChildren(getElement("nodes-count"), nodes.length);
  getElement("node-list").classList.toggle("many", isCompact);
  renderChildren(
    getElement("node-list"),
    sorted.map((node) => createNodeCard(node, isCompact)),
  );
}

/* The daemon marks a row as `local` if it had no leader to ask. The results in such a row may be of any age. */
const getKnownResult = (row, result) => (row.local ? "unknown" : result);

/* Returns a check's results as pairs of a node and its result. */
const listCheckResults = (check) =>
  Object.entries(check.nodes).map(([node, result]) => [node, getKnownResult(check, result)]);

const failsOnAnyNode = (check) => listCheckResults(check).some(([, result]) => result === "fails");

/* Creates a badge for the result of a check on each node. A large cluster gets them only where it fails. */
function createCheckBadges(check) {
  const results = listCheckResults(check);
  const createNodeBadge = ([node, result]) => createBadge(`${node}: ${result}`, STATE_TONES[result]);
  if (results.length <= NODES_NAMED_MAX) {
    return results.map(createNodeBadge);
  }
  const { fails = [], ...others } = Object.groupBy(results, ([, result]) => result);
  return [
    Object.entries(others).map(([result, nodes]) =>
      createBadge(`${result} on ${formatCount(nodes.length, "node")}`, STATE_TONES[result]),
    ),
    fails.map(createNodeBadge),
  ];
}

const createCheckOutputs = (check) =>
  Object.entries(check.local ? {} : check.outputs).map(([node, output]) => [
    createDetailLink("node", node),
    ": ",
    createElement("code", {}, output || "no output"),
  ]);

const createCheckRows = (check) => [
  createElement(
    "tr",
    {},
    createElement("th", { scope: "row" }, createDetailLink("check", check.name)),
    createElement("td", {}, createElement("div", { class: "steps" }, createCheckBadges(check))),
    createElement(
      "td",
      { "data-of": "needed" },
      formatNameList(check.required_by, SIMILAR_SHOWN_MAX) || "nothing",
    ),
  ),
  createCheckOutputs(check).map((output) =>
    createElement("tr", { class: "output" }, createElement("td", { colspan: 3 }, output)),
  ),
];

function renderCheckTable(checks) {
  getElement("check-section").hidden = getElement("to-checks").hidden = checks.length === 0;
  renderChildren(getElement("checks-count"), checks.length);
  renderChildren(
    getElement("check-table").tBodies[0],
    checks.toSorted((a, b) => failsOnAnyNode(b) - failsOnAnyNode(a)).map(createCheckRows),
  );
}

function createServiceBadge(backends) {
  const up = backends.filter((backend) => ["up", "standby"].includes(backend.state)).length;
  const unknown = backends.filter((backend) => backend.state === "unknown").length;
  if (up === 0 && unknown > 0) {
    return createBadge("unknown");
  }
  const text = `${up} of ${backends.length} up`;
  if (up === backends.length) {
    return createBadge(text, "good");
  }
  return createBadge(text, up > 0 ? "warn" : "bad");
}

function formatBackendAddress({ address, port }) {
  if (port === 0) {
    return address;
  }
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}

const createBackendRows = (backend) => [
  createElement(
    "tr",
    {},
    createElement("th", { scope: "row" }, formatBackendAddress(backend)),
    createElement("td", {}, createBadge(backend.state)),
    createElement("td", {}, backend.state === "unknown" ? "?" : backend.connections.toLocaleString("en")),
  ),
  backend.state === "down" && backend.why
    ? createElement("tr", {}, createElement("td", { class: "why", colspan: 3 }, backend.why))
    : null,
];

const listKnownBackends = (service) =>
  service.backends.map((row) => ({ ...row, state: getKnownResult(service, row.state) }));
const createBackendTable = (backends) =>
  createTable(["Backend", "State", "Connections"], backends.map(createBackendRows));
const formatServicePorts = (service) =>
  `${[...service.ports, ...(service.port_ranges ?? [])].join(", ")}/${service.protocol}`;

function describeFailureOfAllBackends(service) {
  if (!service.all_failed || service.local) {
    return "";
  }
  const policyEffect = service.on_all_failed === "refuse" ? "clients are refused" : "all backends are used";
  const effect = service.primary_unknown ? "the last primary keeps its clients" : policyEffect;
  return ` · every backend fails its check, so ${effect}`;
}

function createServiceCard(service) {
  const backends = listKnownBackends(service);
  return createElement(
    "li",
    { class: "aged" },
    createElement("div", { class: "name" }, createDetailLink("service", service.name), createServiceBadge(backends)),
    createElement(
      "p",
      { class: "what" },
      `Port ${formatServicePorts(service)} of ${service.vips.join(", ")}`,
      describeFailureOfAllBackends(service),
    ),
    createBackendTable(backends),
  );
}

function renderServiceList(services) {
  getElement("service-section").hidden = getElement("to-services").hidden = services.length === 0;
  renderChildren(getElement("services-count"), services.length);
  renderChildren(getElement("service-list"), services.map(createServiceCard));
}
