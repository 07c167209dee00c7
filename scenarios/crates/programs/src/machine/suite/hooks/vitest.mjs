// A reporter for Vitest. It also overrides the project's settings, and adds `vitest-setup.mjs`.
import { writeSync } from "node:fs";
import { relative } from "node:path";

const MARKS = { passed: "✓", failed: "×" };

export default class {
  onInit(vitest) {
    for (const project of [vitest, ...(vitest.projects ?? [])]) {
      const { config } = project;
      // In an emulated browser, Vite serves only the project's files.
      (project.vite ?? project.server).config.server.fs.allow.push("/dev/shaketable");
      Object.assign(config, { bail: 0, maxConcurrency: 1 });
      config.setupFiles = [...new Set(["/dev/shaketable/vitest-setup.mjs", ...config.setupFiles])];
    }
  }

  onTestCaseResult(test) {
    const mark = MARKS[test.result().state];
    const project = test.project.name ? `|${test.project.name}| ` : "";
    const file = relative(test.project.config.root, test.module.moduleId);
    if (mark) writeSync(2, `[shaketable] ${mark} ${project}${file} > ${test.fullName} 0ms\n`);
  }
}
