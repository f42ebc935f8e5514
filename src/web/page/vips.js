/* Renders the table of VIPs, with filtering, sorting by a column, and paging. */

const COLUMNS = [
  ["name", "VIP"],
  ["address", "Address"],
  ["owner", "Node"],
  ["state", "State"],
  ["since", "Since"],
  ["reason", "Reason"],
];
const URGENCY = { unheld: 0, unknown: 1, moving: 1, attaching: 1, held: 2, disabled: 3 };
const UNPAGED_VIPS_MAX = 25; /* Up to this many VIPs are shown without paging. */
const VIPS_PER_PAGE = 10;
const view = { by: "", down: false, from: 0 };
const nameCollator = new Intl.Collator("en", { numeric: true });

const isServedWithoutQuorum = (vip) => vip.cause === "served-without-quorum";

/* Without a quorum this node knows only the state of stateless VIPs that answer on its link. For the others, the
 * state from the last fetched list is replaced with "unknown". */
const maskStateWithoutQuorum = (vip) =>
  known.status?.quorum === false && vip.state !== "disabled" && !isServedWithoutQuorum(vip)
    ? { ...vip, state: "unknown", owner: null, reached: null }
    : vip;
const isHeldButNotServing = (vip) => vip.state === "held" && vip.serving === false;
const isVipHealthy = (vip) =>
  vip.state === "held" && vip.reached !== false && vip.serving !== false && !vip.failing;

function filterAndSortVips() {
  const words = getElement("vip-text").value.toLowerCase().split(/\s+/).filter(Boolean);
  const state = getElement("vip-state").value;
  const vips = known.vips
    .map(maskStateWithoutQuorum)
    .filter(
      (vip) =>
        (!state || vip.state === state) &&
        words.every((word) =>
          `${vip.name} ${vip.address} ${vip.owner || ""} ${vip.group || ""}`.toLowerCase().includes(word),
        ),
    );
  const order =
    {
      "": (a, b) =>
        isVipHealthy(a) - isVipHealthy(b) || URGENCY[a.state] - URGENCY[b.state] || b.since_ms - a.since_ms,
      state: (a, b) => URGENCY[a.state] - URGENCY[b.state],
      since: (a, b) => b.state_since_ms - a.state_since_ms,
    }[view.by] || ((a, b) => nameCollator.compare(a[view.by] || "", b[view.by] || ""));
  vips.sort(
    (a, b) =>
      (view.down ? -1 : 1) * order(a, b) || (view.by === "" ? 0 : nameCollator.compare(a.name, b.name)),
  );
  return vips;
}

function formatVipOwner(vip) {
  if (["moving", "attaching"].includes(vip.state) && vip.from) {
    return `${vip.from} → ${vip.owner || "?"}`;
  }
  return vip.owner || describeMissingOwner(vip);
}

const describeMissingOwner = (vip) => (vip.state === "unknown" ? "unknown" : "none");

/* Returns the reason why a VIP is unheld, unreachable, not serving or failing a check, or null if the VIP has
 * none of these problems. */
function describeVipProblem(vip) {
  if (vip.state === "unheld" || vip.reached === false) {
    return vip.why;
  }
  if (isHeldButNotServing(vip)) {
    return vip.serving_why;
  }
  return vip.failing ? `fails ${vip.failing.join(", ")}` : null;
}

function createVipStateBadge(vip) {
  if (vip.reached === false) {
    return createBadge("unreachable", "bad");
  }
  if (isHeldButNotServing(vip)) {
    return createBadge("not serving", "bad");
  }
  /* The row's reason says that there is no quorum. */
  return isServedWithoutQuorum(vip) ? createBadge("held", STATE_TONES.moving) : createBadge(vip.state);
}

const formatVipUnits = (vip) => `${vip.unit.join(", ")}${vip.unit_state ? ` (${vip.unit_state})` : ""}`;

function createVipRow(vip) {
  const why = describeVipProblem(vip);
  return createElement(
    "tr",
    {
      onclick: (event) => {
        if (!event.target.closest("a")) {
          location.hash = buildDetailUrl("vip", vip.name);
        }
      },
    },
    createElement(
      "th",
      { scope: "row", title: vip.name },
      createElement("a", { href: buildDetailUrl("vip", vip.name) }, vip.name),
      vip.unit ? createElement("small", { class: "units" }, formatVipUnits(vip)) : null,
    ),
    createElement("td", { "data-of": "address" }, vip.address),
    createElement("td", { "data-of": "owner", "data-none": !vip.owner }, formatVipOwner(vip)),
    createElement("td", { "data-of": "state" }, createVipStateBadge(vip)),
    createElement("td", { "data-of": "since" }, createAgeElement(vip.state_since_ms)),
    createElement("td", { "data-of": "reason", class: why ? "why" : null }, why || vip.why || describeMoveReason(vip)),
  );
}

function renderVipTable() {
  const vips = filterAndSortVips();
  const total = known.vips.length;
  const filtered = vips.length !== total;
  const size = total > UNPAGED_VIPS_MAX ? VIPS_PER_PAGE : UNPAGED_VIPS_MAX;
  view.from = Math.min(view.from, Math.max(0, Math.floor((vips.length - 1) / size) * size));
  const page = vips.slice(view.from, view.from + size);
  getElement("vips-count").textContent = filtered
    ? `${vips.length.toLocaleString("en")} of ${total.toLocaleString("en")}`
    : total.toLocaleString("en");
  getElement("vip-filter").hidden = total === 0;
  getElement("vip-table").hidden = vips.length === 0;
  getElement("vip-none").hidden =
    vips.length > 0 || !known.status || (total === 0 && known.status.vips.total > 0);
  getElement("vip-none").textContent =
    total > 0 ? "No VIP matches the filter." : "There are no VIPs yet: vipctl vip add 10.0.0.50/24 --name web";
  getElement("vip-pages").hidden = vips.length <= size;
  getElement("vip-range").textContent =
    `${(view.from + 1).toLocaleString("en")}–${(view.from + page.length).toLocaleString("en")} of ${vips.length.toLocaleString("en")}`;
  getElement("vip-before").disabled = view.from === 0;
  getElement("vip-after").disabled = view.from + size >= vips.length;
  for (const cell of getElement("vip-table").tHead.rows[0].cells) {
    if (cell.dataset.of === view.by) {
      cell.setAttribute("aria-sort", view.down ? "descending" : "ascending");
    } else {
      cell.removeAttribute("aria-sort");
    }
  }
  renderIfChanged(getElement("vip-table").tBodies[0], page, () => page.map(createVipRow));
}

/* Handles a click on a column heading: the order goes from ascending to descending, and then back to the
 * default order. */
function cycleSortOrder(column) {
  if (view.by !== column) {
    view.by = column;
    view.down = false;
  } else if (!view.down) {
    view.down = true;
  } else {
    view.by = "";
    view.down = false;
  }
}

function setUpVipTable() {
  const renderVipsFromRow = (from) => {
    view.from = from;
    renderVipTable();
  };
  getElement("vip-table").tHead.rows[0].append(
    ...COLUMNS.map(([of, name]) =>
      createElement(
        "th",
        { scope: "col", "data-of": of },
        createElement(
          "button",
          {
            type: "button",
            onclick: () => {
              cycleSortOrder(of);
              renderVipsFromRow(0);
            },
          },
          name,
        ),
      ),
    ),
  );
  getElement("vip-table").tBodies[0].className = "aged";
  getElement("vip-text").addEventListener("input", () => renderVipsFromRow(0));
  getElement("vip-state").addEventListener("change", () => renderVipsFromRow(0));
  getElement("vip-filter").addEventListener("submit", (event) => event.preventDefault());
  for (const [id, step] of [
    ["vip-before", -VIPS_PER_PAGE],
    ["vip-after", VIPS_PER_PAGE],
  ]) {
    getElement(id).addEventListener("click", () => {
      renderVipsFromRow(view.from + step);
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
