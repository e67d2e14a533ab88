// What a terminal sends for the keys of a browser.

const NAMED: Record<string, string> = {
  Enter: '\r',
  Backspace: '\x7f',
  Tab: '\t',
  Escape: '\x1b',
  ArrowUp: '\x1b[A',
  ArrowDown: '\x1b[B',
  ArrowRight: '\x1b[C',
  ArrowLeft: '\x1b[D',
  Home: '\x1b[H',
  End: '\x1b[F',
  Insert: '\x1b[2~',
  Delete: '\x1b[3~',
  PageUp: '\x1b[5~',
  PageDown: '\x1b[6~',
  F1: '\x1bOP',
  F2: '\x1bOQ',
  F3: '\x1bOR',
  F4: '\x1bOS',
  F5: '\x1b[15~',
  F6: '\x1b[17~',
  F7: '\x1b[18~',
  F8: '\x1b[19~',
  F9: '\x1b[20~',
  F10: '\x1b[21~',
  F11: '\x1b[23~',
  F12: '\x1b[24~',
};

type KeyPress = Pick<KeyboardEvent, 'key' | 'ctrlKey' | 'altKey' | 'shiftKey' | 'metaKey'>;

/** Nothing for keys that stay with the browser: Shift+Tab leaves the screen, and Ctrl+V pastes. */
export function keysOf({ key, ctrlKey, altKey, shiftKey, metaKey }: KeyPress): string | undefined {
  if (metaKey || (shiftKey && key === 'Tab')) return undefined;
  if (key.length > 1) return NAMED[key];
  // Windows reports AltGr as Ctrl+Alt.
  if (!ctrlKey || altKey) return key;
  return /[a-uw-z[\\\]]/.test(key) ? String.fromCharCode(key.charCodeAt(0) & 0x1f) : undefined;
}
