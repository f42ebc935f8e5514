/* Receives the status, which the server sends every second through the event stream /events.
 *
 * A browser opens at most six connections to a server, and an event stream occupies one permanently. All tabs
 * therefore share one stream: each tab has a random id, and closes its own stream when it receives a status
 * from a tab with a smaller id. */

const SHARED_SILENCE_MS = 2500; /* A tab without a working stream opens one after this long without an event. */
/* An open stream is replaced after this long without an event. The server needs 4 s to report a hung daemon. */
const OWN_SILENCE_MS = 6000;
const RELOAD_INTERVAL_MS = 60000;

const tabId = Math.random();
const tabChannel = new BroadcastChannel("vipd" + location.pathname);
let stream = null;
let silentSince = 0; /* the time of the last event, or of the last attempt to open a stream */
let edition = null; /* the ETag of the page that this tab has loaded */

/* Reloads the page if the server has a different version of it, as after an upgrade. It reloads at most once
 * a minute, because two versions may alternate behind a load balancer. */
function reloadIfEtagChanged(tag) {
  const mayReload = Date.now() - Number(sessionStorage.getItem("renewed")) > RELOAD_INTERVAL_MS;
  if (edition && tag && edition !== tag && mayReload) {
    sessionStorage.setItem("renewed", Date.now());
    location.reload();
  }
  edition ||= tag;
}

async function checkForNewPageVersion() {
  try {
    const response = await fetch(location.pathname, { method: "HEAD", cache: "no-store" });
    reloadIfEtagChanged(response.headers.get("ETag"));
  } catch {
    /* The server is unreachable again. The check is repeated when the stream reconnects. */
  }
}

function handleStreamMessage({ event, data, id }) {
  silentSince = Date.now();
  if (event === "status") {
    storeStatus(JSON.parse(data), id);
  } else {
    storeDaemonError(JSON.parse(data));
  }
}

function openEventStream() {
  stream?.close();
  stream = new EventSource("events");
  silentSince = Date.now();
  for (const event of ["status", "away"]) {
    stream.addEventListener(event, ({ data, lastEventId }) => {
      const message = { event, data, id: lastEventId, from: tabId, edition };
      tabChannel.postMessage(message);
      handleStreamMessage(message);
    });
  }
  stream.addEventListener("open", checkForNewPageVersion);
}

/* The tab that owned the stream may have been closed or suspended. A browser itself does not replace a stream
 * that the server has rejected, or whose connection has gone silent. */
function reopenSilentStream() {
  const hasOwnStream = stream !== null && stream.readyState !== EventSource.CLOSED;
  if (Date.now() - silentSince > (hasOwnStream ? OWN_SILENCE_MS : SHARED_SILENCE_MS)) {
    openEventStream();
  }
}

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
