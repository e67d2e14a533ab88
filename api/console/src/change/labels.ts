/** Reads labels as people type them: `name=value` or `name-`, on lines or side by side. Throws at anything else. */
export function labelsOf(text: string): Record<string, string | null> {
  // A value may have spaces, so a label ends only where the next one begins.
  const words = text.match(/(?:"[^"\n]*"|'[^'\n]*'|(?![,\s]+[^=\s,]+(?:=|-(?:\s|$)))[^\n])+/g) ?? [];
  const changes = words
    .map((it) => it.replace(/^[,\s]+|\s+$/g, ''))
    .filter(Boolean)
    .map((word) => {
      const [, name, value, removed] = /^([^=\s]+)\s*=\s*(.*)$|^([^=\s]+)-$/.exec(word) ?? [];
      if (!name && !removed) throw new Error(`\`${word}\` is neither \`name=value\` nor \`name-\`.`);
      return [name ?? removed, value?.replace(/^(["'])(.*)\1$/, '$2') ?? null];
    });
  return Object.fromEntries(changes);
}
