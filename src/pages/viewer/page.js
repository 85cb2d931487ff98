// The page of one run. It mounts the viewer, and keeps the current step and view in the address.

function stepInAddress() {
  const match = /^#step=(\d+)(&|$)/.exec(location.hash);
  return match ? Number(match[1]) : undefined;
}

function modeInAddress() {
  return new URLSearchParams(location.hash.slice(1)).get("view") === "calls" ? "calls" : "steps";
}

function showTracePage() {
  const element = document.getElementById("viewer");
  const data = document.getElementById("data")?.textContent;
  if (!element || !data) return;
  /** @type {string | null} */
  let unwritten = null;
  let timer = 0;
  const writeAddress = () => {
    if (unwritten !== null) history.replaceState(null, "", unwritten);
    unwritten = null;
  };
  // Browsers limit how often the address may change. So it waits while a key is held down or the
  // slider is dragged.
  /** @type {TvOptions["onStep"]} */
  const onStep = (number, mode) => {
    unwritten = `#step=${number}${mode === "calls" ? "&view=calls" : ""}`;
    clearTimeout(timer);
    timer = setTimeout(writeAddress, 300);
  };
  for (const type of ["keyup", "click"]) addEventListener(type, writeAddress);
  const viewer = mountViewer(element, JSON.parse(data), {
    step: stepInAddress(),
    mode: modeInAddress(),
    onStep,
  });
  addEventListener("hashchange", () => {
    viewer.show(stepInAddress());
    viewer.switchTo(modeInAddress());
    unwritten = null;
  });
  viewer.focus();
}

showTracePage();
