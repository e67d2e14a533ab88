// Loads the OpenAPI document, and names the parts of it that the page uses.

/**
 * @typedef {{$ref?: string, description?: string}} Part
 * @typedef {Part & {
 *   type?: string | string[], enum?: unknown[], const?: unknown, default?: unknown, examples?: unknown[],
 *   properties?: Record<string, Schema>, required?: string[], additionalProperties?: Schema | false,
 *   items?: Schema, unevaluatedItems?: Schema, anyOf?: Schema[], oneOf?: Schema[], "x-enum-descriptions"?: string[],
 * }} Schema
 * @typedef {Part & {name: string, in: string, required: boolean, schema: Schema}} Parameter
 * @typedef {{schema: Schema, example?: unknown, "x-data-schema"?: Schema}} Media
 * @typedef {Part & {content?: Record<string, Media>, headers?: Record<string, Parameter>}} Message
 * @typedef {{
 *   operationId: string, summary: string, tags: string[], security?: unknown[], parameters?: Parameter[],
 *   requestBody?: Message, responses: Record<string, Message>,
 * }} Described
 * @typedef {Described & {method: string, path: string}} Operation
 */

/**
 * @type {{
 *   info: {version: string, description: string}, tags: {name: string, description: string}[],
 *   paths: Record<string, Record<string, Described>>, components: Record<string, Record<string, Part>>,
 * }}
 */
export const api = await fetch("/openapi.json")
  .then((answer) => (answer.ok ? answer.json() : Promise.reject(answer.status)))
  .catch((error) => {
    document.body.append(`Cannot load /openapi.json (${error}). Reload the page, or use another node.`);
    throw error;
  });

/** Plain routes come first, then bulk writes, then dry runs. */
const rank = (path = "") => Number(path.includes("/bulk/")) + 2 * Number(path.includes("/dry-run/"));

/** @type {Operation[]} */
export const operations = Object.entries(api.paths)
  .sort(([one], [other]) => rank(one) - rank(other))
  .flatMap(([path, methods]) => Object.entries(methods).map(([method, it]) => ({ ...it, method, path })));

/**
 * @template {Part} T
 * @param {T} part
 * @returns {T}
 */
export function resolve(part) {
  if (!part.$ref) return part;
  const [, , section, name] = part.$ref.split("/");
  return { ...api.components[section][name], ...part };
}
