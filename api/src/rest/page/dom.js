// Builds elements. Text is only ever added as text, never as markup.

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Partial<HTMLElementTagNameMap[Tag]>} properties
 * @param {(Node | string)[]} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function make(tag, properties = {}, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

/** Shows what is between backticks as code. */
export function prose(text = "") {
  return text.split("`").map((part, index) => (index % 2 ? make("code", {}, part) : part));
}

/** @param {string} word A method or a status. */
export function badge(word) {
  return make("span", { className: `badge ${/^\d/.test(word) ? `status-${word[0]}` : word}` }, word.toUpperCase());
}

/**
 * A closed section, which is filled when it is first opened.
 * @param {(Node | string)[]} title
 * @param {() => Node[]} fill
 */
export function folded(title, fill) {
  const section = make("details", {}, make("summary", {}, ...title));
  const open = () => section.append(make("div", { className: "inside" }, ...fill()));
  section.addEventListener("toggle", open, { once: true });
  return section;
}
