/* Renders the age of the model: in the header, above the page and the dialog, and in the tab's icon and title. */

const STALE_MS = 4500; /* The model is stale if a part of it was last known to be current this long ago. */
const ICON_COLOURS = { good: "#2a9d5c", warn: "#d9822b", bad: "#d03b36", stale: "#8a939e" };

const pageLoadedAt = Date.now();

function buildIconUrl(tone) {
  const circle = `<circle cx="8" cy="8" r="7" fill="${ICON_COLOURS[tone]}"/>`;
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16">${circle}</svg>`;
  return `data:image/svg+xml,${encodeURIComponent(svg)}`;
}

/* Returns why the model is stale, as a cause and a hint, or null if it is current. */
function explainStaleness() {
  if (model.daemonError) {
    return { cause: "vipd is not responding", hint: `${model.daemonError.error}. ${model.daemonError.hint ?? ""}` };
  }
  if (Date.now() - Math.max(model.statusAt, pageLoadedAt) > STALE_MS) {
    return { cause: "No connection to the web server", hint: "The page reconnects automatically." };
  }
  if (model.status && Date.now() - getModelTime() > STALE_MS) {
    const failed = [...model.parts.values()].find((part) => part.error);
    return { cause: "The page is catching up", hint: failed ? `api/${failed.path}: ${failed.error}` : "" };
  }
  return null;
}

function renderStalenessBanner(banner, staleness, age) {
  banner.hidden = !staleness;
  renderChildren(
    banner,
    staleness && [
      createElement("strong", {}, staleness.cause, model.status && `: the data shown is ${age} old`),
      createElement("span", {}, staleness.hint),
    ],
  );
}

function formatTabTitle(status, isStale) {
  const nProblems = listShownProblems(status).length;
  if (isStale) {
    return `(stale) ${status.cluster} · vipd`;
  }
  return `${nProblems > 0 ? `(${nProblems}) ` : ""}${status.cluster} · vipd`;
}

function renderTab(isStale) {
  const { status } = model;
  const icon = buildIconUrl(isStale || !status ? "stale" : getHealthTone(status));
  if (getElement("icon").getAttribute("href") !== icon) {
    getElement("icon").setAttribute("href", icon);
  }
  document.title = status ? formatTabTitle(status, isStale) : "vipd";
}

function renderModelAge() {
  const staleness = explainStaleness();
  const age = formatRoughDuration(Date.now() - getModelTime());
  const indicator = getElement("live");
  document.body.classList.toggle("old", staleness !== null);
  if (staleness) {
    indicator.dataset.is = "old";
    renderChildren(indicator, model.status ? `${age} old` : "no answer");
  } else {
    indicator.dataset.is = model.status ? "live" : "waiting";
    renderChildren(indicator, model.status ? "live" : "connecting");
  }
  renderStalenessBanner(getElement("age"), staleness, age);
  renderStalenessBanner(getElement("detail-age"), staleness, age);
  renderTab(staleness !== null);
}
