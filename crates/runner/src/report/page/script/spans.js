// Spans of `tracing`: bars below the lane of their process. Nested spans are drawn lower.

const SPAN = 11;

// Places each span in the first free row of its process.
function prepareSpans(run) {
  const ends = new Map();
  run.spans = run.data.events.spans.map(([from, to, text]) => {
    const p = run.process[from], rows = ends.get(p) || [], end = to === null ? run.to : run.at[to];
    let row = rows.findIndex((free) => free <= run.at[from]);
    if (row < 0) row = rows.length;
    rows[row] = end;
    ends.set(p, rows);
    return { from, to, process: p, row, name: run.data.events.texts[text] };
  });
}

// Calls `tell(span, x, y, width, height)` for each visible bar.
function eachSpan(run, lay, tell) {
  if (state.kindOff.has("span")) return;
  const room = lay.laneHeight / 2 - 6, rows = Math.max(1, Math.floor(room / SPAN)), high = Math.min(SPAN - 2, room - 2);
  if (high < 2) return;
  const lastX = new Map();
  for (const span of run.spans) {
    const y = lay.y(span.process);
    if (y === null || span.row >= rows) continue;
    const x = lay.x(placeOf(run, span.from)), end = span.to === null ? lay.width : lay.x(placeOf(run, span.to));
    if (end < lay.left || x > lay.width) continue;
    // Of several spans that are shorter than a pixel, only one is drawn.
    const key = span.process * 64 + span.row, width = Math.max(1.5, end - x);
    if (width < 3 && x - (lastX.get(key) ?? -9) < 2) continue;
    lastX.set(key, x);
    tell(span, x, y + 6 + span.row * SPAN, width, high);
  }
}

function drawSpans(run, g, lay, c, faded) {
  eachSpan(run, lay, (span, x, y, width, height) => {
    const from = Math.max(x, lay.left);
    g.fillStyle = c.said;
    g.globalAlpha = 0.22 * (run.slice && !run.slice[span.from] ? faded : 1);
    g.fillRect(from, y, x + width - from, height);
    g.globalAlpha = run.slice && !run.slice[span.from] ? faded : 1;
    if (x >= lay.left) g.fillRect(x, y, 1.5, height);
    if (height > 8) label(g, span.name, from + 5, y + height / 2 + 0.5, Math.min(x + width, lay.width) - from - 8, c.said, "10px");
    g.globalAlpha = 1;
  });
}

// Returns the first event of the span whose bar is at a point.
function hitSpan(run, lay, x, y) {
  let best = NONE;
  eachSpan(run, lay, (span, left, top, width, height) => {
    if (x >= left - 1 && x <= left + width + 1 && y >= top && y <= top + height) best = span.from;
  });
  return best;
}
