import { parseDocument, stringify, visit } from 'yaml';

export const yaml = (value: unknown) => stringify(value, { lineWidth: 0, aliasDuplicateObjects: false });

/** Reads YAML. A number that would lose its spelling, such as a WWN or `1.10`, stays a text. */
export function parse(text: string): unknown {
  const document = parseDocument(text, { merge: true });
  const [error] = document.errors;
  if (error) throw new Error(error.message.split('\n', 1)[0]?.replace(/:$/, ''));
  visit(document, {
    Scalar(_, node) {
      if (typeof node.value === 'number' && String(node.value) !== node.source) node.value = node.source;
    },
  });
  return document.toJS();
}
