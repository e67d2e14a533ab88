// JSON that keeps each number as the nodes have it. JavaScript alone would round a WWN, and turn `1.0` into `1`.

/** Marks the texts that stand for such numbers while JSON is read or written. No other text has it. */
const MARK = `number${Math.random().toString(36).slice(2)}:`;
const MARKED = new RegExp(`"${MARK}([^"]+)"`, 'g');

/** A number that JavaScript would change. It calculates as the nearest one, and is shown and sent as it was written. */
export class Exact {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
  valueOf() {
    return Number(this.text);
  }
  toString() {
    return this.text;
  }
  toJSON() {
    return MARK + this.text;
  }
}

const INTEGER = /^-?[1-9]\d*$/;
/** How nodes write the floats that JavaScript would write as integers. */
const WHOLE_FLOAT = /^-?((0|[1-9]\d{0,15})\.0|\d(\.\d+)?e\+?(1[6-9]|20))$/;

/** The number, if nodes keep it with this spelling. Their integers have 64 bits. */
export function numberSpelled(text: string): number | Exact | undefined {
  if (Number.isFinite(Number(text)) && String(Number(text)) === text) return Number(text);
  const isInteger = INTEGER.test(text) && BigInt(text) >= -(2n ** 63n) && BigInt(text) < 2n ** 64n;
  return isInteger || WHOLE_FLOAT.test(text) ? new Exact(text) : undefined;
}

/** Most answers have no such number, and are read the fast way. */
const MAY_HAVE_EXACT = /(^|[:,[])\s*-?(\d{16}|\d+\.0\b|\d(\.\d+)?e\+?\d\d\s*([,\]}]|$))/;
const TEXT_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

export function fromJson(json: string): unknown {
  if (!MAY_HAVE_EXACT.test(json)) return JSON.parse(json);
  const marked = json.replace(TEXT_OR_NUMBER, (it) => (numberSpelled(it) instanceof Exact ? `"${MARK}${it}"` : it));
  return JSON.parse(marked, (_, value: unknown) =>
    typeof value === 'string' && value.startsWith(MARK) ? new Exact(value.slice(MARK.length)) : value,
  );
}

/** `JSON.stringify` is good only to compare values. What is shown or sent needs this. */
export const toJson = (value: unknown) => JSON.stringify(value).replace(MARKED, '$1');
