// The steps of an ordinary test in their order, with a lane for each thread: the failing run, and a passing one beside it.

function fillThreads(runs) {
  const table = (run) => {
    const step = (row) => element("div", { class: row.decides ? "step decides" : "step" }, row.what.replaceAll("`", ""), element("code", {}, row.line));
    const line = (row) => element("tr", {}, ...run.threads.map((_, lane) => element("td", {}, lane === row.lane ? step(row) : null)));
    const head = element("tr", {}, ...run.threads.map((name) => element("th", { scope: "col" }, name.replaceAll("`", ""))));
    return element("div", {}, element("table", {}, element("caption", {}, run.label), element("thead", {}, head), element("tbody", {}, ...run.rows.map(line))));
  };
  byId("threads").hidden = !runs.some((run) => run.rows.length);
  byId("lanes").replaceChildren(...runs.map(table));
}
