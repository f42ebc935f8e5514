/* Renders the overview of the cluster: the age of the data, problems, key figures, operations in progress,
 * nodes, checks and services. */

const buildFaviconUrl = (colour) =>
  `data:image/svg+xml,<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><circle cx="8" cy="8" r="7" fill="${colour}"/></svg>`.replace(
    "#",
    "%23",
  );
const SIMILAR_SHOWN_MAX = 3; /* number of similar problems, or of names in a list, that are shown individually */

function renderDataAge() {
  const age = Date.now() - known.at;
  const lost = known.status && age > CONNECTION_LOST_MS && !known.away;
  const text = getElement("live");
  let banner = null;
  if (known.away) {
    banner = [
      known.status
        ? `vipd is not responding: the data shown is ${formatRoughDuration(age)} old`
        : "vipd is not responding",
      `${known.away.error}. ${known.away.hint || ""}`,
    ];
  } else if (lost) {
    banner = [
      `No connection to the web server: the data shown is ${formatRoughDuration(age)} old`,
      `As of ${formatClockTime(known.at, true)}. The page reconnects automatically.`,
    ];
  }
  document.body.classList.toggle("old", Boolean(banner));
  document.body.classList.toggle("empty", !known.status);
  if (banner) {
    text.dataset.is = "old";
    text.textContent = known.status ? `${formatRoughDuration(age)} old` : "no answer";
  } else {
    text.dataset.is = known.status ? "live" : "waiting";
    text.textContent = known.status ? "live" : "connecting";
  }
  getElement("age").hidden = !banner;
  if (banner) {
    /* The elements are reused, so that a screen reader does not announce the banner again every second. */
    if (getElement("age").children.length === 0) {
      getElement("age").append(createElement("strong"), createElement("span"));
    }
    getElement("age").firstChild.textContent = banner[0];
    getElement("age").lastChild.textContent = banner[1];
  } else {
    getElement("age").replaceChildren();
  }
}

const expandedProblemKinds = new Set(); /* the kinds of problem whose list the user has expanded */

function rememberExpansion(kind, isOpen) {
  if (isOpen) {
    expandedProblemKinds.add(kind);
  } else {
    expandedProblemKinds.delete(kind);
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
              {
                open: expandedProblemKinds.has(of),
                ontoggle: ({ target }) => rememberExpansion(of, target.open),
              },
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
    own = known.status.nodes.find((node) => node.name === known.status.node);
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

/* Returns a sentence about which node failures the cluster would survive. */
function describeRedundancy(status) {
  const { survives, losses, pair } = status;
  if (survives) {
    const assumption = pair?.gateway ? ", if the gateway stays up" : "";
    return `Redundancy is OK${describeScopeOfRedundancy(status)}: any one node can fail${assumption}.`;
  }
  if (survives !== false) {
    return "Redundancy is unknown at the moment.";
  }
  const losesQuorum = !status.all_stateless && losses.some((loss) => loss.quorum === false);
  const lostVips = status.has_stateless ? "exclusive VIPs" : "VIPs";
  if (pair && losesQuorum) {
    return `If one of the two nodes fails, its ${lostVips} are down until you run vipctl takeover.`;
  }
  const names = formatNameList(
    losses.map((loss) => loss.node),
    SIMILAR_SHOWN_MAX,
  );
  const condition = losses.length === 1 ? `If ${names} failed` : `If any one of ${names} failed`;
  if (losesQuorum) {
    return `${condition}, the cluster would lose its quorum and all ${lostVips} would be down.`;
  }
  const vips = [...new Set(losses.flatMap((loss) => loss.vips))];
  if (vips.length === 0 && losses.every((loss) => loss.standby !== undefined)) {
    const { standby, service } = losses[0];
    return `If ${losses[0].node} failed, ${standby} could take over, and all backends of ${service} fail their check there.`;
  }
  if (vips.length === 0) {
    const services = [...new Set(losses.map((loss) => loss.service))];
    return `${condition}, ${formatNameList(services, SIMILAR_SHOWN_MAX)} would have no working backend.`;
  }
  return `${condition}, no node could hold ${formatNameList(vips, SIMILAR_SHOWN_MAX)}.`;
}

/* Returns the outages in the selected period, sorted by their start. */
const getOutages = () =>
  [...known.events.values()].filter((event) => event.kind === "outage").sort((a, b) => a.from - b.from);

/* Returns for how many milliseconds some VIP was down. The outages of different VIPs may overlap. */
function sumDowntime(outages) {
  let total = 0;
  let counted = 0;
  for (const { from, until } of outages) {
    total += Math.max(until - Math.max(from, counted), 0);
    counted = Math.max(counted, until);
  }
  return total;
}

const ICON_COLOURS = { good: "#2a9d5c", warn: "#d9822b", bad: "#d03b36" };

function getHealthTone(status, problems) {
  const isCutOff = !status.quorum && !status.served_without_quorum;
  if (status.vips.unheld > 0 || isCutOff || hasUnservedVip({ ...status, problems })) {
    return "bad";
  }
  return problems.length > 0 ? "warn" : "good";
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

function renderHealthSummary(status) {
  const { vips, nodes, services } = status;
  const problems = (status.problems || []).filter((problem) => !problem.duplicate);
  const is = getHealthTone(status, problems);
  /* A drained node counts as up. */
  const up = nodes.filter((node) => STATE_TONES[node.status] !== "bad" && node.status !== "unknown").length;
  const outages = getOutages();
  renderIfChanged(
    getElement("health"),
    [
      period,
      vips,
      up,
      nodes.length,
      status.survives,
      status.losses,
      status.cluster,
      status.quorum,
      status.outages,
      status.served_without_quorum,
      status.summary,
      status.has_stateless,
      status.all_stateless,
      services,
      outages,
      problems,
    ],
    () => {
      document.title = `${problems.length > 0 ? `(${problems.length}) ` : ""}${status.cluster} · vipd`;
      getElement("icon").href = buildFaviconUrl(ICON_COLOURS[is]);
      getElement("cluster").textContent = status.cluster;
      return [
        createElement(
          "div",
          { class: "health aged", "data-is": is },
          createElement("p", { class: "headline" }, formatHealthHeadline({ ...status, problems })),
          createNextStep(status.summary),
          createElement(
            "p",
            { class: "under" },
            status.quorum ? describeRedundancy({ ...status, problems }) : nodes.map(createNodePageLink),
          ),
          problems.length > 0 ? createProblemList(problems) : null,
        ),
        createElement(
          "dl",
          { class: "figures aged" },
          [
            [
              "VIPs held",
              status.quorum ? vips.held.toLocaleString("en") : "?",
              ` of ${(vips.total - vips.disabled).toLocaleString("en")}`,
            ],
            ["Nodes up", status.quorum ? String(up) : "?", ` of ${nodes.length}`],
            services ? ["Backends up", String(services.up), ` of ${services.backends}`] : null,
            hasUnservedVip({ ...status, problems })
              ? [`Outages, last ${period}`, String(outages.length + 1), " · one is ongoing"]
              : [`Outages, last ${period}`, String(outages.length), formatOutageDurations(outages)],
          ]
            .filter(Boolean)
            .map(([name, value, rest]) =>
              createElement(
                "div",
                {},
                createElement("dt", {}, name),
                createElement("dd", {}, value, rest ? createElement("small", {}, rest) : ""),
              ),
            ),
        ),
      ];
    },
  );
}

/* Returns how many VIPs have left a draining node since its drain began (`left`), and how many it had in
 * total (`all`). */
function computeDrainProgress(node) {
  let begun = 0,
    left = 0;
  for (const event of known.events.values()) {
    if ((event.kind === "drain" || event.kind === "leave") && event.subject === node.name) {
      [begun, left] = [event.at_ms, 0];
    } else if (begun > 0 && event.kind === "move" && event.from === node.name) {
      left++;
    }
  }
  return { left, all: left + node.vips };
}

function renderOperationsInProgress(status) {
  const draining = status.nodes
    .filter((node) => node.status === "draining")
    .map((node) => ({ name: node.name, ...computeDrainProgress(node), vips: node.vips }));
  const line = status.maintenance;
  const steps = known.maintenance?.nodes || [];
  getElement("progress").hidden = draining.length === 0 && !line;
  renderIfChanged(getElement("progress"), [draining, line, steps.map((step) => step.state)], () =>
    [
      line
        ? createElement(
            "div",
            { class: "work aged" },
            createElement(
              "strong",
              {},
              `Maintenance ${line.state}: ${line.done} of ${formatCount(line.n, "node")} done`,
            ),
            line.node
              ? ` · ${line.node} ${line.step === "running" ? "is running the maintenance command" : `is ${line.step}`}`
              : "",
            line.why ? ` · ${line.why}` : "",
            ` · by ${line.who}`,
            createElement("progress", { max: line.n, value: line.done, "aria-label": "Nodes maintained" }),
            steps.length > 0
              ? createElement(
                  "div",
                  { class: "steps" },
                  steps.map((step) => createBadge(`${step.name}: ${step.state}`, STATE_TONES[step.state])),
                )
              : null,
          )
        : null,
      ...draining.map(({ name, left, all, vips }) =>
        createElement(
          "div",
          { class: "work aged" },
          createElement("strong", {}, `${name} is being drained`),
          ` · ${formatCount(vips, "VIP")} still there, ${left.toLocaleString("en")} gone`,
          createElement("progress", {
            max: Math.max(1, all),
            value: left,
            "aria-label": `VIPs that have left ${name}`,
          }),
        ),
      ),
    ].filter(Boolean),
  );
}

/* Returns the time at which a node entered its state, or 0 if that is unknown. For a node that is down, the
 * time comes from the problem that reports the node. */
function getNodeStateTime(node, problems) {
  if (STATE_TONES[node.status] === "bad") {
    return (
      (problems || []).find((problem) => problem.check === "node" && problem.node === node.name)?.since_ms ||
      0
    );
  }
  return node.status === "unknown" ? 0 : node.since_ms;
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

function renderNodeList({ nodes, problems }) {
  const many = nodes.length > 12;
  getElement("nodes-count").textContent = nodes.length;
  getElement("node-list").classList.toggle("many", many);
  const rows = nodes.map((node) => ({
    name: node.name,
    status: node.status,
    leader: node.leader,
    role: node.role,
    vips: node.vips,
    witness: node.witness,
    address: node.address,
    at: getNodeStateTime(node, problems),
  }));
  renderIfChanged(getElement("node-list"), rows, () =>
    rows
      .sort(
        (a, b) =>
          getNodeSortRank(a) - getNodeSortRank(b) || a.name.localeCompare(b.name, "en", { numeric: true }),
      )
      .map((node) =>
        createElement(
          "li",
          { class: "aged", "data-is": STATE_TONES[node.status] },
          createElement(
            "a",
            { href: buildDetailUrl("node", node.name) },
            createElement(
              "span",
              { class: "name" },
              createElement("span", {}, node.name),
              createBadge(node.status),
            ),
            createElement(
              "span",
              { class: "what" },
              node.witness ? "witness" : formatCount(node.vips, "VIP"),
              formatNodeRole(node, many),
            ),
            node.at > 0 && (!many || node.status !== "up")
              ? createElement(
                  "span",
                  { class: "what" },
                  `since ${formatTimeOrDate(node.at)} (`,
                  createAgeElement(node.at),
                  ")",
                )
              : null,
            createElement("span", { class: "what more" }, node.address),
          ),
        ),
      ),
  );
}

/* Renders one row for each health check, with its result on each node, followed by its output on the nodes
 * where it fails. In a large cluster only the failing nodes are named. */
function renderCheckTable(checks) {
  getElement("check-section").hidden = getElement("to-checks").hidden = checks.length === 0;
  getElement("checks-count").textContent = checks.length;
  renderIfChanged(
    getElement("check-table").tBodies[0],
    checks.map(({ name, nodes, outputs, required_by }) => [name, nodes, outputs, required_by]),
    () => {
      const failsOnAnyNode = (check) => Object.values(check.nodes).includes("fails");
      return [...checks]
        .sort((a, b) => failsOnAnyNode(b) - failsOnAnyNode(a))
        .flatMap((check) => {
          const results = Object.entries(check.nodes),
            passing = results.filter(([, result]) => result === "passes").length,
            many = results.length > 12;
          return [
            createElement(
              "tr",
              {},
              createElement("th", { scope: "row" }, check.name),
              createElement(
                "td",
                {},
                createElement(
                  "div",
                  { class: "steps" },
                  many && passing > 0
                    ? createBadge(`passes on ${formatCount(passing, "node")}`, "good")
                    : null,
                  results
                    .filter(([, result]) => !many || result === "fails")
                    .map(([node, result]) => createBadge(`${node}: ${result}`, STATE_TONES[result])),
                ),
              ),
              createElement(
                "td",
                { "data-of": "needed" },
                formatNameList(check.required_by || [], SIMILAR_SHOWN_MAX) || "nothing",
              ),
            ),
            ...Object.entries(check.outputs || {}).map(([node, output]) =>
              createElement(
                "tr",
                { class: "output" },
                createElement(
                  "td",
                  { colspan: 3 },
                  createElement("a", { href: buildDetailUrl("node", node) }, node),
                  ": ",
                  createElement("code", {}, output || "no output"),
                ),
              ),
            ),
          ];
        });
    },
  );
}

function getServiceTone(backendsUp, backendsTotal) {
  if (backendsUp === backendsTotal) {
    return "good";
  }
  return backendsUp > 0 ? "warn" : "bad";
}

function renderServiceList(services) {
  getElement("service-section").hidden = getElement("to-services").hidden = services.length === 0;
  getElement("services-count").textContent = services.length;
  renderIfChanged(getElement("service-list"), services, () =>
    services.map((service) => {
      const up = service.backends.filter((backend) => ["up", "standby"].includes(backend.state)).length;
      const all = service.backends.length;
      const allFailedEffect = service.on_all_failed === "refuse" ? "clients are refused" : "all backends are used";
      return createElement(
        "li",
        { class: "aged" },
        createElement(
          "div",
          { class: "name" },
          service.name,
          createBadge(`${up} of ${all} up`, getServiceTone(up, all)),
        ),
        createElement(
          "p",
          { class: "what" },
          `Port ${[...service.ports, ...(service.port_ranges ?? [])].join(", ")}/${service.protocol} of ${service.vips.join(", ")}`,
          service.all_failed ? ` · every backend fails its check, so ${allFailedEffect}` : "",
        ),
        createElement(
          "table",
          {},
          createElement(
            "thead",
            {},
            createElement(
              "tr",
              {},
              ["Backend", "State", "Connections"].map((name) => createElement("th", { scope: "col" }, name)),
            ),
          ),
          createElement(
            "tbody",
            {},
            service.backends.map((backend) => [
              createElement(
                "tr",
                {},
                createElement(
                  "th",
                  { scope: "row" },
                  backend.port === 0
                    ? backend.address
                    : `${backend.address.includes(":") ? `[${backend.address}]` : backend.address}:${backend.port}`,
                ),
                createElement("td", {}, createBadge(backend.state)),
                createElement("td", {}, backend.connections.toLocaleString("en")),
              ),
              backend.state === "down" && backend.why
                ? createElement("tr", {}, createElement("td", { class: "why", colspan: 3 }, backend.why))
                : null,
            ]),
          ),
        ),
      );
    }),
  );
}
