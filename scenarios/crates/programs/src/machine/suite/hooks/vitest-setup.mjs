// Disables Vitest's retries, and separates the results of its tests.
import { beforeAll, beforeEach } from "vitest";

/** @typedef {{ retry?: unknown, tasks?: Task[] }} Task */

/** @param {Task} task */
function disableRetries(task) {
  task.retry = 0;
  task.tasks?.forEach(disableRetries);
}

// The file is the last argument. Since Vitest 4.1, a declared first parameter must name fixtures.
beforeAll(function () {
  disableRetries(arguments[arguments.length - 1]);
});

// Tests may replace the timers. Without isolation, those of an earlier file are still in place.
const wait = (globalThis[Symbol.for("shaketable.setTimeout")] ??= setTimeout);

// Workers send their results at most every 100 ms, so each test waits for the previous one's.
beforeEach(() => new Promise((resume) => wait(resume, 150)));
