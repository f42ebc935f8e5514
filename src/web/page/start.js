/* Starts the page, and renders all of it whenever the model or the view has changed. */

const TICK_MS = 1000;

function renderPage() {
  const { status } = model;
  const vips = getPartValue("vips");
  const events = getPartValue("events");
  document.body.classList.toggle("empty", !status);
  renderDetailDialog();
  if (!status) {
    return;
  }
  renderChildren(getElement("cluster"), status.cluster);
  renderChildren(
    getElement("source"),
    `As seen from node ${status.node} · vipd ${status.version} · times in ${formatTimeZone()}`,
  );
  renderHealthSummary(status);
  renderOperationsInProgress(status);
  renderNodeList(status);
  renderCheckTable(getPartValue("checks") ?? []);
  renderServiceList(getPartValue("services") ?? []);
  if (vips) {
    renderVipTable(vips);
  }
  if (events) {
    renderEventChart(events);
    renderEventList(events);
  }
}

let requestedFrame = 0;

/* A browser draws no frames for a hidden tab, but shows its icon and title. */
function requestRendering() {
  renderModelAge();
  cancelAnimationFrame(requestedFrame);
  requestedFrame = requestAnimationFrame(renderPage);
}

setUpVipTable();
setUpEventControls();
setUpDetailDialog();
openEventStream();
refreshModel();
document.addEventListener("visibilitychange", refreshModel);
setInterval(() => {
  reopenSilentStream();
  renderModelAge();
}, TICK_MS);
