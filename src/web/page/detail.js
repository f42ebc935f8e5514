/* Renders the dialog that explains the state of one VIP or node. The fragment of the page's URL names the VIP
 * or node, so that users can share a link to the dialog. */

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
        names.slice(0, 12).join(", ") + (names.length > 12 ? ` and ${names.length - 12} more` : ""),
        `: ${because}`,
      ),
    );
}

/* Creates the list of the cluster's problems that concern one VIP or node. Returns null if there are none. */
function createProblemListFor(key, name) {
  const problems = (known.status?.problems || []).filter((problem) => problem[key] === name);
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

async function loadVipDetails(name) {
  const [why, vip] = await Promise.all([
    fetchApiJson(`explain/vip/${encodeURIComponent(name)}`),
    fetchApiJson(`vips/${encodeURIComponent(name)}`),
  ]);
  const history = (vip.history || []).slice(-12).reverse();
  return [
    createProblemListFor("vip", name),
    createFactList([
      [
        "State",
        [
          createVipStateBadge(vip),
          " since ",
          formatTimeOrDate(vip.state_since_ms),
          " (",
          createAgeElement(vip.state_since_ms),
          ")",
        ],
      ],
      [
        "Held by",
        vip.owner
          ? createElement("a", { href: buildDetailUrl("node", vip.owner) }, vip.owner)
          : describeMissingOwner(vip),
      ],
      ["Why", vip.why || describeMoveReason(vip)],
      [
        "Pinned",
        vip.pinned
          ? [
              `to ${vip.pinned} until you run:`,
              createCommandBox({ command: `vipctl vip set ${name} --unpin` }),
            ]
          : null,
      ],
      ["Address", vip.address],
      ["Interface", vip.dev],
      ["Not serving", vip.serving_why],
      ["Units", vip.unit && formatVipUnits(vip)],
      ["Group", vip.group],
      ["Last move", createAgeElement(vip.since_ms)],
      ["Other hosts", why.hosts],
    ]),
    createElement("h3", {}, vip.owner || vip.state === "unknown" ? "Why it is on this node" : "Why no node holds it"),
    createElement("ul", { class: "reasons" }, createPlacementReasons(why.nodes || [])),
    (why.checks || []).length > 0
      ? [
          createElement("h3", {}, "Checks"),
          createElement(
            "ul",
            { class: "reasons" },
            why.checks.map((check) =>
              createReasonItem(
                check.fails.length > 0 ? "bad" : "good",
                check.name,
                check.fails.length > 0
                  ? `: fails on ${formatNameList(check.fails, 8)}`
                  : `: passes on ${formatCount(check.passes.length, "node")}`,
              ),
            ),
          ),
        ]
      : null,
    history.length > 0
      ? [
          createElement("h3", {}, "History"),
          createElement(
            "ol",
            { class: "events" },
            history.map((row) => createEventItem({ row, moves: row.kind === "move" ? [row] : [] })),
          ),
        ]
      : null,
  ];
}

async function loadNodeDetails(name) {
  const path = encodeURIComponent(name);
  const why = await fetchApiJson(`explain/node/${path}`);
  const { node } = why;
  const gone = STATE_TONES[node.status] === "bad" || node.status === "unknown",
    at = getNodeStateTime(node, known.status?.problems);
  const plan = gone
    ? null
    : await fetchApiJson(`plan?fail=${path}`).catch((error) => ({ error: error.message }));
  const filterVipsByNode = () => {
    getElement("vip-text").value = name;
    view.from = 0;
    renderVipTable();
  };
  return [
    createProblemListFor("node", name),
    createFactList([
      [
        "Status",
        [
          createBadge(node.status),
          at > 0 ? [` since ${formatTimeOrDate(at)} (`, createAgeElement(at), ")"] : null,
        ].flat(),
      ],
      ["Why", node.why],
      [
        "VIPs",
        createElement("a", { href: "#vips", onclick: filterVipsByNode }, formatCount(node.vips, "VIP")),
      ],
      ["Role", `${node.witness ? "witness, " : ""}${node.role}${node.leader ? ", leader" : ""}`],
      ["Address", node.address],
      ["Version", node.version],
      ["Elsewhere", createNodePageLink(node)[0]],
    ]),
    createElement("h3", {}, why.can_hold ? "This node can hold VIPs" : "This node cannot hold VIPs"),
    createElement(
      "ul",
      { class: "reasons" },
      (why.checks || [])
        .filter((check) => !gone || !check.ok)
        .map((check) => createReasonItem(check.ok ? "good" : "bad", "", check.text)),
    ),
    gone
      ? null
      : [
          createElement("h3", {}, "If this node fails"),
          plan.error
            ? createElement("p", {}, plan.error)
            : createElement(
                "ul",
                { class: "reasons" },
                createReasonItem(
                  plan.quorum ? "good" : "bad",
                  "",
                  plan.quorum
                    ? `${plan.voters_left} of ${plan.voters} voters would remain, which is a quorum`
                    : describeLossOfQuorum(known.status),
                ),
                plan.nowhere.length > 0
                  ? createReasonItem("bad", "", `No node could hold ${formatNameList(plan.nowhere, 8)}`)
                  : null,
                plan.quorum
                  ? createReasonItem(
                      "calm",
                      formatCount(plan.moves, "VIP"),
                      " would move to other nodes",
                      plan.rows.length > 0
                        ? `: ${plan.rows
                            .slice(0, 8)
                            .map((row) => `${row.vip} to ${row.to}`)
                            .join(", ")}${plan.moves > 8 ? ", …" : ""}`
                        : "",
                    )
                  : null,
                (plan.quorum ? plan.services || [] : [])
                  .slice(0, 8)
                  .map((row) => createReasonItem("calm", `Service ${row.name}: `, row.text)),
              ),
        ],
  ];
}

let shownFragment = ""; /* the URL fragment that the dialog currently shows */

async function renderDetailDialog(force) {
  const [, kind, name] = /^#(vip|node)\/(.+)$/.exec(location.hash) || [];
  const dialog = getElement("detail");
  const same = shownFragment === location.hash;
  shownFragment = location.hash;
  if (!kind) {
    dialog.close();
    return;
  }
  if (same && dialog.open && !force) {
    return;
  }
  let title = name;
  try {
    title = decodeURIComponent(name);
  } catch (error) {
    /* A URL that was typed by hand may have invalid escapes. The name is then used as it is. */
  }
  if (!dialog.open) {
    dialog.showModal();
  }
  if (!same) {
    getElement("detail-title").textContent = title;
    getElement("detail-body").replaceChildren(createElement("p", {}, "…"));
    dialog.scrollTop = 0;
    getElement("detail-title").focus();
  }
  const asked = shownFragment;
  let parts;
  try {
    if (kind === "vip") {
      parts = await loadVipDetails(title);
    } else {
      parts = await loadNodeDetails(title);
    }
  } catch (error) {
    parts = [
      createElement("p", {}, createElement("strong", {}, error.message)),
      error.hint ? createElement("p", {}, error.hint) : null,
    ];
  }
  if (shownFragment === asked) {
    getElement("detail-body").replaceChildren(...parts.flat().filter(Boolean));
  }
}

function setUpDetailDialog() {
  const dialog = getElement("detail");
  const clearDetailUrl = () => {
    if (/^#(vip|node)\//.test(location.hash)) {
      history.replaceState(null, "", location.pathname);
      shownFragment = "";
    }
  };
  dialog.addEventListener("close", clearDetailUrl);
  dialog.addEventListener("click", (event) => {
    if (event.target === dialog) {
      dialog.close();
    }
  });
  getElement("detail-close").addEventListener("click", () => dialog.close());
  window.addEventListener("hashchange", () => renderDetailDialog(false));
}
