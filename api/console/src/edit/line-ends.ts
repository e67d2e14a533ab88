/** Browsers and the editor have only line feeds. A line gets back the end that it had, and a new one the usual end. */
export function withLineEnds(original: string, edited: string): string {
  if (!original.includes('\r')) return edited;
  const lines = [...original.matchAll(/([^\r\n]*)(\r\n?|\n)/gy)];
  const usual = lines.filter(([, , end]) => end === '\r\n').length * 2 >= lines.length ? '\r\n' : '\n';
  const ends = new Map<string, string[]>(lines.map(([, line = '']) => [line, []]));
  for (const [, line = '', end = usual] of lines) ends.get(line)?.push(end);
  return edited.replace(/([^\r\n]*)(?:\r\n?|\n)/gy, (_, line: string) => line + (ends.get(line)?.shift() ?? usual));
}
