/* Keeps the page's data up to date. The status arrives every second through the event stream /events, and all
 * other data is fetched when the status shows that the cluster has changed.
 *
 * A browser opens at most six connections to a server, and an event stream occupies one permanently. All tabs
 * therefore share one stream: each tab has a random id, and closes its own stream when it receives a status
 * from a tab with a smaller id. */

const CONNECTION_LOST_MS = 4500; /* The connection counts as lost after this long without an event. */
const PERIODS_MS = { hour: 3600000, day: 86400000, week: 604800000 };
let period = "day"; /* the period for which events are shown; a key of PERIODS_MS */
const getPeriodStart = () => Date.now() - PERIODS_MS[period];

const EVENTS_MAX = 2000; /* number of events that one request returns at most */

/* This object holds all data that the page shows. If the period had more than EVENTS_MAX events, `complete`
 * is the time of the oldest event that was fetched; otherwise it is 0. */
const known = {
  status: null,
  vips: [],
  checks: [],
  services: [],
  events: new Map(),
  complete: 0,
  maintenance: null,
  at: 0,
  away: null,
  fetched: "",
};
const listeners = [];
const notifyListeners = (what) => {
  for (const listener of listeners) {
    listener(what);
  }
};

/* Fetches JSON from the API. The server may respond from its cache, but not with data from before the last
 * change of the cluster. On failure this throws an Error that has the message and the hint of vipctl. */
async function fetchApiJson(path, maxAge) {
  const answer = await fetch(`api/${path}`, {
    headers: { "Cache-Control": `max-age=${maxAge || 60}` },
    cache: "no-store",
  });
  const json = await answer.json();
  if (!answer.ok) {
    throw Object.assign(new Error(json.error || answer.statusText), json);
  }
  return json;
}

let fetching = false;
let listed = ""; /* the status id and the period at the time when the VIP list was last fetched */
let listedAt = 0;

/* Returns the VIP list with the moves among `events` applied. This keeps the owners current until the list is
 * fetched again. */
function applyMovesToVips(events) {
  const moved = new Map(
    events.filter((event) => event.kind === "move" && event.to).map((event) => [event.subject, event]),
  );
  return moved.size === 0
    ? known.vips
    : known.vips.map((vip) => {
        const event = moved.get(vip.name);
        return event && event.at_ms > vip.since_ms
          ? {
              ...vip,
              owner: event.to,
              since_ms: event.at_ms,
              state_since_ms: event.at_ms,
              reason: event.reason,
              why: null,
              state: "held",
            }
          : vip;
      });
}

/* Returns a string that changes with the cluster. Without a quorum, a stateless VIP moves without a log entry. */
function getClusterVersion() {
  const holdings = known.status?.quorum === false ? known.status.nodes.map((node) => node.vips).join() : "";
  return `${known.id} ${period} ${holdings}`;
}

/* Fetches everything except the status, if the cluster has changed. A list of 10,000 VIPs has 2 MB, so the
 * list is fetched at most once in as many milliseconds as it has VIPs. */
async function fetchChangedData() {
  const version = getClusterVersion(),
    seen = known.events;
  const due = listed !== version && Date.now() > listedAt + known.vips.length;
  if (fetching || document.hidden || !known.status || (known.fetched === version && !due)) {
    return;
  }
  fetching = true;
  try {
    const from = seen.size > 0 ? seen.get(Math.max(...seen.keys())).at_ms : getPeriodStart();
    const [vips, services, checks, events, maintenance] = await Promise.all([
      due ? fetchApiJson("vips") : null,
      fetchApiJson("services"),
      fetchApiJson("checks"),
      fetchApiJson(`history?limit=${EVENTS_MAX}&since=@${Math.floor(from / 1000)}`),
      known.status.maintenance ? fetchApiJson("maintenance") : null,
    ]);
    Object.assign(known, {
      vips: vips || applyMovesToVips(events),
      services,
      checks,
      maintenance,
      fetched: version,
    });
    if (events.length === EVENTS_MAX && seen === known.events) {
      known.complete = events[0].at_ms;
    }
    if (vips) {
      listed = version;
      listedAt = Date.now();
    }
    for (const event of events) {
      seen.set(event.number, event);
    }
    for (const [number, event] of seen) {
      if (event.at_ms < getPeriodStart()) {
        seen.delete(number);
      }
    }
    notifyListeners("rest");
  } catch (error) {
    /* The error is ignored: the next status either causes a retry or reports what is wrong. */
  }
  fetching = false;
  if (known.fetched === version && getClusterVersion() !== version) {
    fetchChangedData();
  }
}

function selectEventPeriod(name) {
  period = name;
  Object.assign(known, { events: new Map(), complete: 0 });
  fetchChangedData();
}

/* The connection counts of services change all the time without changing the status, so the services are
 * polled. */
setInterval(async () => {
  if (
    known.services.length > 0 &&
    !document.hidden &&
    !known.away &&
    Date.now() - known.at < CONNECTION_LOST_MS
  ) {
    try {
      known.services = await fetchApiJson("services", 4);
      notifyListeners("services");
    } catch (error) {
      /* The error is ignored, because the next poll retries. */
    }
  }
}, 5000);

let edition = null; /* the ETag of the page that this tab has loaded */

/* Reloads the page if the server has a different version of it, as after an upgrade. It reloads at most once
 * a minute, because two versions may alternate behind a load balancer. */
function reloadIfEtagChanged(tag) {
  if (edition && tag && edition !== tag && Date.now() - Number(sessionStorage.getItem("renewed")) > 60000) {
    sessionStorage.setItem("renewed", Date.now());
    location.reload();
  }
  edition = edition || tag;
}

const tabId = Math.random();
const tabChannel = "BroadcastChannel" in window ? new BroadcastChannel("vipd" + location.pathname) : null;
let stream = null;
let lastMessageAt = 0;

function handleStreamMessage(message) {
  lastMessageAt = Date.now();
  if (message.event === "status") {
    const status = JSON.parse(message.data);
    Object.assign(known, { status, id: message.id, at: Date.now(), away: null });
  } else {
    known.away = JSON.parse(message.data);
  }
  notifyListeners("status");
  fetchChangedData();
}

function openEventStream() {
  stream = new EventSource("events");
  for (const event of ["status", "away"]) {
    stream.addEventListener(event, ({ data, lastEventId }) => {
      const message = { event, data, id: lastEventId, from: tabId, edition };
      tabChannel?.postMessage(message);
      handleStreamMessage(message);
    });
  }
  stream.addEventListener("open", checkForNewPageVersion);
}

if (tabChannel) {
  tabChannel.onmessage = ({ data }) => {
    reloadIfEtagChanged(data.edition);
    if (stream && data.from < tabId) {
      stream.close();
      stream = null;
    }
    if (!stream) {
      handleStreamMessage(data);
    }
  };
}

/* This timer opens a stream when no status arrives. The tab that owned the stream may have been closed or
 * suspended, and a browser does not reconnect a stream that the server has rejected. */
setInterval(() => {
  if (
    Date.now() - lastMessageAt > CONNECTION_LOST_MS / 2 &&
    (!stream || stream.readyState === EventSource.CLOSED)
  ) {
    openEventStream();
  }
  notifyListeners("age");
}, 1000);
document.addEventListener("visibilitychange", fetchChangedData);

async function checkForNewPageVersion() {
  try {
    reloadIfEtagChanged(
      (await fetch(location.pathname, { method: "HEAD", cache: "no-store" })).headers.get("ETag"),
    );
  } catch (error) {
    /* The server is unreachable again. The check is repeated when the stream reconnects. */
  }
}
