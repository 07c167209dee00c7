// A reporter for Jest, whose own reporters print nothing until a file has ended.
const { writeSync } = require("fs");

const MARKS = { passed: "✓", failed: "✕" };

module.exports = class {
  onTestCaseResult(_file, { title, status, invocations }) {
    // The report on the file has the result of the last retry.
    if (!MARKS[status] || invocations > 1) return;
    // Jest buffers `process.stderr`.
    writeSync(2, `[shaketable] ${MARKS[status]} ${title} (0 ms)\n`);
  }
};
