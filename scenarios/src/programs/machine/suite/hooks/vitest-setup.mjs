// Vitest's workers send their results at most every 100 ms, so each test waits for the previous one's.
import { beforeEach } from "vitest";

// Tests may replace the timers. Without isolation, those of an earlier file are still in place.
const wait = (globalThis[Symbol.for("shaketable.setTimeout")] ??= setTimeout);

beforeEach(() => new Promise((resume) => wait(resume, 150)));
