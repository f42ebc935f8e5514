/* Holds everything that the page shows. `model` has the replies of vipctl unchanged, and knows their age.
 * `view` has the user's choices. The page is a function of these two objects.
 *
 * The status arrives every second (stream.js), with a version that changes when the cluster does. Every other
 * reply is a "part". A part is current while the status has the version under which it was requested. */

const PERIOD_HOURS = { hour: 1, day: 24, week: 168 };
const EVENTS_MAX = 2000; /* number of events that the page loads at most */
const EVENT_LINES_DEFAULT = 15;
const REQUEST_TIMEOUT_MS = 20000;
/* Counters change without a new version, and so does the start of a period. Parts are therefore polled too. */
const FAST_POLL_MS = 4000;
const SLOW_POLL_MS = 60000;
/* A list of 10,000 VIPs has 2 MB, so a part is not requested again for this long for each of its rows. */
const PAUSE_PER_ROW_MS = 0.25;

const model = {
  status: null,
  version: null /* It is null while the daemon does not answer. */,
  statusAt: 0,
  daemonError: null /* the reason why the web server has got no status from the daemon */,
  parts: new Map(),
};

const view = {
  period: "day" /* a key of PERIOD_HOURS */,
  showsAllEvents: false,
  eventLines: EVENT_LINES_DEFAULT,
  sortedBy: "" /* a key of VIP_ORDERS */,
  isDescending: false,
  firstVip: 0,
  holder: "" /* If this is set, the table has only the VIPs that this node holds. */,
  expandedProblemKinds: new Set(),
  detail: null /* the kind and the name of the dialog's object */,
};

/* Returns the latest reply for a part, or undefined if none has arrived. */
const getPartValue = (name) => model.parts.get(name)?.value;

/* Returns the parts of the dialog by their names. The dialog shows an error of vipctl like any other reply. */
function listDetailRequests({ kind, name }) {
  const request = (prefix) => ({ path: prefix + encodeURIComponent(name), acceptsErrors: true });
  return {
    vip: { detail: request("vips/"), explanation: request("explain/vip/") },
    node: { detail: request("explain/node/"), plan: request("plan?fail=") },
    check: { detail: request("checks/") },
    service: { detail: request("services/"), history: request(`history?limit=${EVENT_LINES_DEFAULT}&service=`) },
  }[kind];
}

/* Returns the parts that the view needs, by their names. */
function listRequests() {
  const history = `history?since=${PERIOD_HOURS[view.period]}h`;
  return {
    vips: { path: "vips" },
    services: { path: "services" },
    checks: { path: "checks" },
    events: { path: `${history}&limit=${EVENTS_MAX}`, isHistory: true },
    outages: { path: `${history}&kind=outage&limit=0`, isHistory: true },
    ...(model.status?.maintenance && { maintenance: { path: "maintenance" } }),
    ...(view.detail && listDetailRequests(view.detail)),
  };
}

/* The server may respond from its cache, but not with data from before the last change of the cluster. */
async function fetchApiJson({ path, acceptsErrors }) {
  /* The base leaves out a password in the page's URL, which fetch() would reject. */
  const response = await fetch(new URL(`api/${path}`, location.origin + location.pathname), {
    headers: { "Cache-Control": "max-age=2" },
    cache: "no-store",
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
  });
  if (response.headers.get("Content-Type") !== "application/json") {
    throw new Error(`HTTP status ${response.status}`);
  }
  const json = await response.json();
  if (!response.ok && !acceptsErrors) {
    throw new Error(json.error);
  }
  return { value: json, version: response.headers.get("Vipd-Status-Version") };
}

async function loadPart(part) {
  const atRequest = { version: model.version, statusAt: model.statusAt };
  part.isLoading = true;
  try {
    const { value, version: servedVersion } = await fetchApiJson(part);
    /* A request that has waited in the server's queue may be current for a later version. */
    const { version, statusAt } = servedVersion && servedVersion === model.version ? model : atRequest;
    Object.assign(part, { value, version, currentAt: statusAt, error: null });
  } catch (error) {
    /* The part keeps its value and grows old, until a later status has it loaded. */
    Object.assign(part, { version: null, error: error.message });
  }
  part.isLoading = false;
  part.loadedAt = Date.now();
  requestRendering();
}

/* Without a leader there are no counters to follow, and each request takes half a second. */
const choosePollInterval = (part) => (part.isHistory || model.status.local ? SLOW_POLL_MS : FAST_POLL_MS);

function isPartDue(part) {
  const pauseMs = (part.value?.length ?? 0) * PAUSE_PER_ROW_MS;
  const pollMs = part.version === model.version ? choosePollInterval(part) : 0;
  return !part.isLoading && Date.now() - part.loadedAt >= pauseMs + pollMs;
}

/* Gives the model the parts that the view needs, and loads those that are due. A hidden tab loads none. */
function refreshModel() {
  const parts = new Map();
  for (const [name, request] of Object.entries(listRequests())) {
    const known = model.parts.get(name);
    parts.set(name, known?.path === request.path ? known : { ...request, loadedAt: 0, currentAt: Date.now() });
  }
  model.parts = parts;
  if (model.version !== null && !document.hidden) {
    [...parts.values()].filter(isPartDue).forEach(loadPart);
  }
  requestRendering();
}

function storeStatus(status, version) {
  Object.assign(model, { status, version, statusAt: Date.now(), daemonError: null });
  for (const part of model.parts.values()) {
    if (part.version === version) {
      part.currentAt = model.statusAt;
    }
  }
  refreshModel();
}

function storeDaemonError(daemonError) {
  Object.assign(model, { daemonError, version: null });
  for (const part of model.parts.values()) {
    part.version = null;
  }
  requestRendering();
}

function changeView(choices) {
  Object.assign(view, choices);
  refreshModel();
}

/* Returns the time until which all that is shown was current. A hidden tab shows only its icon and title. */
function getModelTime() {
  const parts = document.hidden ? [] : [...model.parts.values()];
  return Math.min(model.statusAt, ...parts.map((part) => part.currentAt));
}
