// Disables `jest.retryTimes`, which reaches the runner through these globals.
for (const name of ["RETRY_TIMES", "RETRY_TIMES_SETTER"]) {
  Object.defineProperty(globalThis, Symbol.for(name), { get() {}, set() {}, configurable: true });
}
