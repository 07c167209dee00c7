// A reporter for Jest, whose own reporters print nothing until a file has ended. It also adds `jest-setup.cjs`.
const { writeSync } = require("fs");

const MARKS = { passed: "✓", failed: "✕" };
const SETUP = `${__dirname}/jest-setup.cjs`;

module.exports = class {
  /** @param {{ context: { config: { setupFilesAfterEnv: string[] } } }} file */
  onTestFileStart(file) {
    // An option would replace the project's own list.
    const files = file.context.config.setupFilesAfterEnv;
    if (!files.includes(SETUP)) files.unshift(SETUP);
  }

  onTestCaseResult(_file, { title, status, invocations }) {
    if (!MARKS[status] || invocations > 1) return;
    // Jest buffers `process.stderr`.
    writeSync(2, `[shaketable] ${MARKS[status]} ${title} (0 ms)\n`);
  }
};
