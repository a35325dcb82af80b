// The details of the selected event, with links to its causes and effects.

const LINKS = 12;

function element(name, attributes = {}, ...children) {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) if (value !== undefined && value !== null) made.setAttribute(key, value);
  made.append(...children.filter((child) => child !== null && child !== undefined));
  return made;
}
const byId = (id) => document.getElementById(id);
const dot = (kind) => element("i", { style: `background: var(--${groupOf(kind)})` });

function fillPanel() {
  const panel = byId("panel"), chosen = state.selected;
  if (!chosen) {
    if (panel.dataset.of === "none") return;
    panel.dataset.of = "none";
    panel.replaceChildren(element("p", { class: "muted" }, "Click an event or an arrow to see its details, causes and effects."), legend());
    return;
  }
  const { run, event: i } = chosen, of = `${run.number} ${i}`;
  if (panel.dataset.of === of) return;
  panel.dataset.of = of;
  const fields = element("dl");
  const field = (name, value) => value !== undefined && value !== "" && value !== null && fields.append(element("dt", {}, name), element("dd", {}, value));
  const kind = run.kindName(i);
  field("time", timeText(run.at[i]));
  if (run.numberOf(i)) field("event", `${grouped(run.numberOf(i))} of ${grouped(run.first + run.events)}`);
  field("process", run.name(run.process[i]));
  field(kind === "deliver" ? "from" : "to", run.name(run.peer[i]));
  field("task", run.task[i] < 0 ? "" : run.data.events.tasks[run.task[i]]);
  const fault = run.data.faults[run.faultEvents.get(i) ?? NONE];
  field("fault", fault && fault.plan);
  if (kind === "deliver" || kind === "drop") {
    const sent = run.causes(i).find((c) => run.kindName(c) === "send");
    if (sent !== undefined) field("transit time", spanText(run.at[i] - run.at[sent]));
  }
  const payload = dump(run.data.events.texts[run.data.events.payloads[i]]);
  const parts = [
    element("h2", {}, dot(kind), kind),
    element("p", { class: "said" }, run.text(i)),
    fields,
    payload ? element("h3", {}, "Payload") : null, payload ? element("pre", {}, payload) : null,
    ...links(run, i, "Causes", run.causes(i), "causes"),
    ...links(run, i, "Effects", run.effects(i), "effects"),
  ];
  if (run.sliceCount > 1) parts.push(element("p", { class: "muted" }, `${grouped(run.sliceCount - 1)} ${run.sliceCount === 2 ? "event" : "events"} led to this event.`));
  panel.replaceChildren(...parts.filter(Boolean));
  panel.scrollTop = 0;
}

// Formats the beginning of a payload in lines of eight bytes, in hexadecimal and as text.
function dump(packed) {
  if (!packed) return "";
  const [length, hex] = packed.split(" "), lines = [];
  for (let at = 0; at < hex.length; at += 16) {
    const bytes = hex.slice(at, at + 16).match(/../g);
    const text = bytes.map((b) => parseInt(b, 16)).map((b) => (b > 31 && b < 127 ? String.fromCharCode(b) : "\u00b7")).join("");
    lines.push(`${bytes.join(" ").padEnd(23)}  ${text}`);
  }
  const more = length - hex.length / 2;
  if (more > 0) lines.push(`and ${grouped(more)} more bytes`);
  return lines.join("\n");
}

function links(run, i, title, list, id) {
  if (!list.length) return [element("h3", {}, title), element("p", { class: "muted", id }, id === "causes" ? "No recorded cause." : "No recorded effect.")];
  const items = list.slice(0, LINKS).map((other) => {
    const apart = Math.abs(run.at[other] - run.at[i]);
    const when = apart ? `${spanText(apart)} ${other < i ? "before" : "later"}` : "at the same time";
    const link = element("button", { type: "button", class: "jump", "data-event": other },
      `${run.name(run.process[other])} ${run.text(other)} `.trimStart(), element("span", {}, `${run.kindName(other)}, ${when}`));
    link.addEventListener("click", () => select(run, other));
    return element("li", {}, link);
  });
  const more = list.length > LINKS ? element("p", { class: "muted" }, `and ${grouped(list.length - LINKS)} more`) : null;
  return [element("h3", {}, title), element("ol", { id }, ...items), more];
}

function legend() {
  const rows = [
    ["send", "messages sent and delivered"], ["drop", "messages lost or damaged"], ["process", "starts and ends of processes and tasks"],
    ["fault", "faults and the processes that they affect"], ["disk", "disk"], ["clock", "clocks, CPU, memory, limits"],
    ["note", "output, logs, spans, notes and points of the code"], ["poll", "internal events: polls, timers, random draws"], ["violation", "the failure"],
  ];
  const list = element("dl", { style: "margin-top: 12px; grid-template-columns: 14px 1fr" });
  for (const [kind, text] of rows) list.append(element("dt", {}, element("i", { style: `display:inline-block;width:8px;height:8px;border-radius:50%;background: var(--${groupOf(kind)})` })), element("dd", { class: "muted" }, text));
  return list;
}

function showTip(text, x, y) {
  const tip = byId("tip");
  tip.textContent = text; tip.hidden = false;
  const box = tip.getBoundingClientRect();
  tip.style.left = `${Math.max(4, Math.min(x + 12, innerWidth - box.width - 8))}px`;
  tip.style.top = `${y + 18 + box.height > innerHeight ? y - box.height - 10 : y + 18}px`;
}
const hideTip = () => { byId("tip").hidden = true; };
