// CodeMirror, for YAML with completion from a schema, and for templates.

import { autocompletion, type CompletionContext } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { yaml } from '@codemirror/lang-yaml';
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { setDiagnostics } from '@codemirror/lint';
import { Compartment, EditorState } from '@codemirror/state';
import {
  Decoration,
  EditorView,
  MatchDecorator,
  ViewPlugin,
  keymap,
  lineNumbers,
  type ViewUpdate,
} from '@codemirror/view';
import { tags } from '@lezer/highlight';
import type { JsonSchema } from '../api/types';
import { choicesOf, essence } from './form';

export interface Mistake {
  detail: string;
  line?: number | null;
  column?: number | null;
}

export interface Options {
  label: string;
  text: string;
  /** Without one, the text is a template. */
  schema?: JsonSchema;
  onchange: (text: string) => void;
}

const LOOKS = EditorView.theme({
  '&': { maxHeight: '70vh', border: '1px solid var(--edge)', borderRadius: '4px', overflow: 'hidden' },
  '&.cm-focused': { outline: '2px solid var(--busy)' },
  '.cm-scroller': { font: '0.78125rem/1.25rem var(--mono)' },
  '.cm-content': { caretColor: 'var(--text)' },
  '.cm-content, .cm-gutter': { minHeight: '14rem' },
  '.cm-gutters': { border: 'none', backgroundColor: 'var(--raised)', color: 'var(--muted)' },
  '.cm-tooltip': { border: '1px solid var(--line)', backgroundColor: 'var(--raised)' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': { background: 'var(--chosen)', color: 'var(--text)' },
  '.cm-lintRange-error': { background: 'var(--failed-tint)', textDecoration: 'underline wavy var(--failed)' },
  '.expression': { color: 'var(--busy)' },
});

const COLOURS = HighlightStyle.define([
  { tag: tags.propertyName, color: 'var(--busy)' },
  { tag: tags.comment, color: 'var(--muted)' },
]);

const expressions = new MatchDecorator({
  regexp: /\{\{.*?\}\}|\{%.*?%\}/g,
  decoration: Decoration.mark({ class: 'expression' }),
});
const TEMPLATE = ViewPlugin.define(
  (view) => ({
    marks: expressions.createDeco(view),
    update(update: ViewUpdate) {
      this.marks = expressions.updateDeco(update, this.marks);
    },
  }),
  { decorations: (it) => it.marks },
);

/** Offers the fields, or the values of a field, that the schema has at the cursor. Indentation tells the place. */
function completing(root: JsonSchema) {
  return ({ state, pos, explicit }: CompletionContext) => {
    const line = state.doc.lineAt(pos);
    const [, indent, key, typed = ''] =
      /^([ -]*)(?:([\w-]+): +)?([\w-]*)$/.exec(line.text.slice(0, pos - line.from)) ?? [];
    if (indent === undefined || !(typed || key || explicit)) return null;
    const keys = key ? [key] : [];
    for (let at = line.number - 1, depth = indent.length; at > 0 && depth > 0; at--) {
      const [, above, name] = /^([ -]*)([\w-]+):/.exec(state.doc.line(at).text) ?? [];
      if (above !== undefined && name && above.length < depth) [depth] = [above.length, keys.unshift(name)];
    }
    const inner = (schema: JsonSchema) => essence(essence(schema).items ?? schema);
    const schema = keys.reduce((it, name) => inner(it.properties?.[name] ?? {}), root);
    const fields = Object.entries(schema.properties ?? {}).map(([label, it]) => ({
      label,
      apply: `${label}: `,
      info: it.description,
    }));
    const words = (choicesOf(key ? schema : (schema.propertyNames ?? {})) ?? []).map((it) => ({ label: String(it) }));
    return { from: pos - typed.length, options: key ? words : [...fields, ...words] };
  };
}

export function openEditor(host: HTMLElement, { label, text, schema, onchange }: Options) {
  // In a shadow root it uses constructed style sheets, which the Content-Security-Policy allows.
  const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' });
  const lock = new Compartment();
  const view = new EditorView({
    root,
    parent: root,
    doc: text,
    extensions: [
      LOOKS,
      lock.of([]),
      lineNumbers(),
      history(),
      keymap.of([...defaultKeymap, ...historyKeymap]),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }),
      EditorView.updateListener.of((it) => it.docChanged && onchange(it.state.doc.toString())),
      schema
        ? [yaml(), syntaxHighlighting(COLOURS), autocompletion({ override: [completing(schema)], icons: false })]
        : TEMPLATE,
    ],
  });
  return {
    close: () => view.destroy(),
    setReadOnly: (isSo: boolean) => view.dispatch({ effects: lock.reconfigure(EditorState.readOnly.of(isSo)) }),
    mark(mistake?: Mistake) {
      const { doc } = view.state;
      const line = mistake?.line ? doc.line(Math.min(mistake.line, doc.lines)) : undefined;
      const from = line && line.from + Math.max(Math.min((mistake?.column ?? 1) - 1, line.length - 1), 0);
      const marks = line
        ? [{ from: from ?? 0, to: line.to, severity: 'error' as const, message: mistake?.detail ?? '' }]
        : [];
      view.dispatch(setDiagnostics(view.state, marks));
    },
  };
}
