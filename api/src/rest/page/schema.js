// Shows schemas as lists of fields.

import { resolve } from "./api.js";
import { folded, make, prose } from "./dom.js";

/** @typedef {import("./api.js").Schema} Schema */

/** @param {Schema} schema A list or a map. */
function itemOf(schema) {
  return schema.items || schema.unevaluatedItems || schema.additionalProperties;
}

/** @type {(schema: Schema) => string} */
function typeName(schema) {
  if (schema.$ref) return schema.$ref.replace(/.*\//, "");
  if (schema.const) return JSON.stringify(schema.const);
  const item = itemOf(schema);
  const types = [schema.type ?? "any"].flat();
  if (item) types[0] = `${types[0] === "array" ? "list" : "map"} of ${typeName(item).replace(/.* or .*/, "($&)")}`;
  return ((schema.anyOf ?? schema.oneOf)?.map(typeName) ?? types).join(" or ");
}

/**
 * The fields or choices inside a schema.
 * @type {(schema: Schema) => Node[]}
 */
export function contents(given) {
  const schema = resolve(given);
  const options = (schema.anyOf ?? schema.oneOf)?.filter((option) => option.type !== "null");
  const inner = options?.length === 1 ? options[0] : itemOf(schema);
  if (inner) return contents(inner);
  if (options) return options.map((option) => field("either", option));
  if (schema.enum) {
    const meanings = schema["x-enum-descriptions"] ?? [];
    return schema.enum.map((word, index) => make("p", {}, ...prose(`\`${word}\` ${meanings[index] ?? ""}`)));
  }
  const required = new Set(schema.required);
  return Object.entries(schema.properties ?? {})
    .sort(([one], [other]) => Number(required.has(other)) - Number(required.has(one)))
    .map(([name, it]) => field(name, it, required.has(name)));
}

/**
 * @param {string} name
 * @param {Schema} schema
 */
export function field(name, schema, required = false) {
  const facts = [typeName(schema)];
  if (required) facts.push("required");
  if (schema.default != null) facts.push(`default ${JSON.stringify(schema.default)}`);
  if (schema.examples) facts.push(`example ${JSON.stringify(schema.examples[0])}`);
  const inside = contents(schema);
  return make(
    "div",
    { className: "field" },
    make("code", {}, name),
    make("small", {}, facts.join(" · ")),
    make("p", {}, ...prose(resolve(schema).description)),
    inside.length ? folded([make("small", {}, "Details")], () => inside) : "",
  );
}
