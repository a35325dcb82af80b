// The suspect lines of an instrumented build, each with its evidence and the code around it.

function fillSuspects(suspects) {
  const item = (suspect, rank) => {
    const line = ([number, text]) => element(number === suspect.line ? "mark" : "span", {}, element("i", {}, String(number)), `${text}\n`);
    const summary = element("summary", {}, element("b", {}, suspect.function), " ", element("code", {}, suspect.location), " ", element("span", { class: "muted" }, suspect.evidence));
    const code = suspect.source.length ? element("pre", {}, ...suspect.source.map(line)) : element("p", { class: "muted" }, "The source file was not found.");
    return element("li", {}, element("details", rank < 2 ? { open: "" } : {}, summary, code, element("div", { class: "muted" }, suspect.callers)));
  };
  byId("suspects").hidden = !suspects.length;
  byId("suspect-list").replaceChildren(...suspects.map(item));
}
