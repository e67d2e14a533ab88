// The form that sends a request. Credentials stay in their fields: they are neither stored nor put into the curl line.

import { resolve } from "./api.js";
import { badge, folded, make } from "./dom.js";

/**
 * @typedef {import("./api.js").Operation} Operation
 * @typedef {{method: string, url: string, headers: Record<string, string>, body?: string | File}} Call
 */

/** How many characters of an answer are shown. A stream never ends. */
const SHOWN_MAX = 300_000;

const user = make("input", { value: "admin", placeholder: "User", ariaLabel: "User", size: 10 });
const secret = make("input", { type: "password", placeholder: "Password or token", ariaLabel: "Password or token" });
export const credentials = [user, secret];

const hasToken = () => secret.value.startsWith("mst_");
let running = new AbortController();

/** Ends the request that is running, if there is one. */
export function stop() {
  running.abort();
}

/** @returns {Record<string, string>} */
function authorization() {
  if (!secret.value) return {};
  if (hasToken()) return { Authorization: `Bearer ${secret.value.trim()}` };
  const pair = new TextEncoder().encode(`${user.value}:${secret.value}`);
  return { Authorization: `Basic ${btoa(String.fromCharCode(...pair))}` };
}

/** @type {(call: Call, isOpen: boolean) => string} */
function curl({ method, url, headers, body }, isOpen) {
  const quoted = (text = "") => `'${text.replaceAll("'", "'\\''")}'`;
  const lines = [`curl -N --cacert ca.pem ${method === "HEAD" ? "-I" : `-X ${method}`}`, quoted(url)];
  if (!isOpen) lines.push(hasToken() ? '-H "Authorization: Bearer $MUSTER_TOKEN"' : `-u ${quoted(user.value)}`);
  lines.push(...Object.entries(headers).map(([name, value]) => `-H ${quoted(`${name}: ${value}`)}`));
  if (body) lines.push(body instanceof File ? `-T ${quoted(body.name)}` : `--data-raw ${quoted(body)}`);
  return lines.join(" \\\n  ");
}

/** @type {(call: Call, output: HTMLElement) => Promise<void>} */
async function send({ method, url, headers, body }, output) {
  running = new AbortController();
  headers = { ...headers, ...authorization() };
  // With `omit`, a 401 does not open the browser's own dialog.
  const answer = await fetch(url, { method, headers, body, credentials: "omit", signal: running.signal });
  const head = [...answer.headers].map((pair) => pair.join(": ")).join("\n");
  const shown = make("pre");
  output.append(folded([badge(`${answer.status}`), "Headers"], () => [make("pre", {}, head)]), shown);
  const download = answer.headers.get("content-disposition")?.split('"')[1];
  if (download) {
    return shown.append(make("a", { download, href: URL.createObjectURL(await answer.blob()) }, `Save ${download}`));
  }
  const type = answer.headers.get("content-type") ?? "";
  if (type === "text/event-stream" && answer.body) return follow(answer.body, shown);
  let text = await answer.text();
  if (text && type.endsWith("json")) text = JSON.stringify(JSON.parse(text), null, 2);
  shown.append(text.slice(0, SHOWN_MAX), text.length > SHOWN_MAX ? "\n… Use curl to see the rest." : "");
}

/** @type {(stream: ReadableStream, shown: HTMLElement) => Promise<void>} */
async function follow(stream, shown) {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
    shown.textContent = (shown.textContent + piece.value).slice(-SHOWN_MAX);
    shown.scrollTop = shown.scrollHeight;
  }
}

/** @param {unknown[]} words */
const choice = (words) => make("select", {}, ...words.map((word) => make("option", {}, `${word}`)));

/** @type {(name: string, control: Node) => Node} */
const labelled = (name, control) => make("label", {}, make("code", {}, name), control);

/** @param {import("./api.js").Parameter} parameter */
function control({ schema, required }) {
  const words = schema.type === "boolean" ? [true, false] : schema.enum;
  if (words) return choice(required ? words : ["", ...words]);
  return make("input", { required, placeholder: schema.examples ? `as in ${schema.examples[0]}` : "" });
}

/** @param {Record<string, import("./api.js").Media>} content */
function bodyEditor(content) {
  const type = choice(Object.keys(content));
  type.value = Object.keys(content).find((it) => it.includes("merge")) ?? type.value;
  const text = make("textarea", { rows: 8, spellcheck: false, ariaLabel: "Body" });
  const file = type.value.endsWith("octet-stream") && make("input", { type: "file", required: true });
  let example = "";
  const showExample = () => {
    if (text.value === example) text.value = example = JSON.stringify(content[type.value].example, null, 2);
  };
  type.oninput = showExample;
  showExample();
  const rows = [labelled("Content-Type", type), file ? labelled("File", file) : text];
  return { type, rows, read: () => (file ? file.files?.[0] : text.value) };
}

/** @param {Operation} operation */
export function requestForm(operation) {
  const inputs = (operation.parameters ?? []).map(resolve).map((it) => ({ ...it, input: control(it) }));
  const editor = operation.requestBody && bodyEditor(resolve(operation.requestBody).content ?? {});
  const accept = choice(Object.keys(resolve(Object.values(operation.responses)[0]).content ?? {}));

  /** @returns {Call} */
  function read() {
    const query = new URLSearchParams();
    /** @type {Record<string, string>} */
    const headers = accept.value ? { Accept: accept.value } : {};
    let path = operation.path;
    for (const { name, in: place, input } of inputs.filter((it) => it.input.value)) {
      if (place === "path") path = path.replace(`{${name}}`, encodeURIComponent(input.value));
      else if (place === "query") query.set(name, input.value);
      else headers[name] = input.value;
    }
    if (editor) headers["Content-Type"] = editor.type.value;
    const url = `${location.origin}${path}?${query}`.replace(/\?$/, "");
    return { method: operation.method.toUpperCase(), url, headers, body: editor?.read() };
  }

  const submit = make("button", { type: "submit" }, "Send");
  const cancel = make("button", { type: "button", disabled: true, onclick: stop }, "Stop");
  const [output, command] = [make("output"), make("pre")];
  const form = make("form", {}, make("h2", {}, "Try it on this cluster"));
  form.append(...inputs.map((it) => labelled(it.name + (it.required ? " *" : ""), it.input)));
  form.append(accept.length > 1 ? labelled("Accept", accept) : "", ...(editor?.rows ?? []));
  form.append(submit, cancel, output, make("h2", {}, "With curl"), command);
  const showCommand = () => command.replaceChildren(curl(read(), operation.security?.length === 0));
  form.oninput = user.oninput = secret.oninput = showCommand;
  showCommand();
  form.onsubmit = async (event) => {
    event.preventDefault();
    output.replaceChildren();
    [submit.disabled, cancel.disabled] = [true, false];
    await send(read(), output).catch((error) => {
      output.append(make("p", {}, running.signal.aborted ? "Stopped." : `The request failed: ${error}`));
    });
    [submit.disabled, cancel.disabled] = [false, true];
  };
  return form;
}
