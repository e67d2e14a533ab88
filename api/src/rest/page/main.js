// The list of operations and schemas, and the one that the address names after `#`.

import { api, operations, resolve } from "./api.js";
import { badge, folded, make, prose } from "./dom.js";
import { credentials, requestForm, stop } from "./request.js";
import { contents, field } from "./schema.js";

const search = make("input", { type: "search", placeholder: "Search", ariaLabel: "Search", oninput: showList });
const [list, main] = [make("div"), make("main")];
const schemas = new Map(Object.entries(api.components.schemas));

const entries = [
  ...operations.map(({ operationId: id, method, path, summary, tags }) => ({
    group: tags[0],
    text: `${id} ${method} ${path} ${summary}`,
    link: make("a", { href: `#${id}`, title: path }, badge(method), id.replaceAll("_", " ")),
  })),
  ...[...schemas.keys()].map((name) => ({ group: "schemas", text: name, link: make("a", { href: `#${name}` }, name) })),
];

function showList() {
  const words = search.value.toLowerCase().split(" ").filter(Boolean);
  const found = entries.filter(({ text }) => words.every((word) => text.toLowerCase().includes(word)));
  list.replaceChildren(found.length ? "" : "Nothing matches.");
  for (const name of [...api.tags.map((tag) => tag.name), "schemas"]) {
    const links = found.filter(({ group }) => group === name).map(({ link }) => link);
    const open = words.length > 0 || links.some((link) => link.hash === location.hash);
    if (links.length) list.append(make("details", { open }, make("summary", {}, name), ...links));
  }
}

/** @type {(title: string, parts: Node[]) => Node[]} */
const section = (title, parts) => (parts.length ? [make("h2", {}, title), ...parts] : []);

/** @type {(name: string, parameter: import("./api.js").Parameter) => Node} */
const parameter = (name, { schema, description, required }) => field(name, { ...schema, description }, required);

/** @param {import("./api.js").Message} message A request or an answer. */
function aboutMessage(message) {
  const { content = {}, headers = {} } = resolve(message);
  // YAML has the same schema as JSON.
  const bodies = Object.entries(content).filter(([type]) => type !== "application/yaml").reverse();
  return [
    ...bodies.flatMap(([type, it]) => [
      make("h2", {}, `Body: ${type}`),
      ...contents(it["x-data-schema"] ?? it.schema),
    ]),
    ...section("Headers", Object.entries(headers).map(([name, it]) => parameter(name, resolve(it)))),
  ];
}

/** @param {import("./api.js").Operation} operation */
function aboutOperation(operation) {
  const answers = Object.entries(operation.responses).map(([status, it]) =>
    folded([badge(status), ...prose(resolve(it).description)], () => aboutMessage(it)),
  );
  const reference = [
    ...aboutMessage(operation.requestBody ?? {}),
    ...section("Parameters", (operation.parameters ?? []).map(resolve).map((it) => parameter(it.name, it))),
    ...section("Answers", answers),
  ];
  return [
    make("h1", {}, ...prose(operation.summary)),
    make("p", {}, badge(operation.method), make("code", {}, operation.path)),
    make("div", { className: "columns" }, make("div", {}, ...reference), requestForm(operation)),
  ];
}

/** @param {string} name An operation or a schema. Any other name gives the introduction. */
function about(name) {
  const [operation, schema] = [operations.find((it) => it.operationId === name), schemas.get(name)];
  if (operation) return aboutOperation(operation);
  if (schema) return [make("h1", {}, name), make("p", {}, ...prose(schema.description)), ...contents(schema)];
  return [
    make("h1", {}, "The Muster API"),
    ...api.info.description.split("\n\n").map((text) => make("p", {}, ...prose(text))),
    make("p", {}, "To generate a client, use ", make("a", { href: "/openapi.json" }, "/openapi.json"), "."),
    ...section("Contents", api.tags.map((tag) => make("p", {}, make("b", {}, `${tag.name}: `), tag.description))),
  ];
}

function showChosen() {
  stop();
  for (const { link } of entries) link.ariaCurrent = `${link.hash === location.hash}`;
  main.replaceChildren(...about(location.hash.slice(1)));
  main.scrollTop = 0;
}

const title = make("a", { href: "#" }, "Muster API ", make("small", {}, api.info.version));
document.body.append(make("header", {}, title, ...credentials), make("nav", {}, search, list), main);
addEventListener("hashchange", showChosen);
showList();
showChosen();
