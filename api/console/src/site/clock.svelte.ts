/** The time of this browser, to the second. */
export const time = $state({ now: Date.now() });

setInterval(() => (time.now = Date.now()), 1000);
