// Disables Mocha's retries, which a test can even request while it runs.
exports.mochaHooks = {
  /** @this {{ test: object }} */
  beforeAll() {
    // Hooks and tests have a common base class, which this file cannot import from the project.
    Object.getPrototypeOf(Object.getPrototypeOf(this.test)).retries = () => 0;
  },
};
