// Vitest's workers send their results at most every 100 ms, so each test waits for the previous one's.
import { beforeEach } from "vitest";

// Tests may replace the timers.
const wait = setTimeout;

beforeEach(() => new Promise((resume) => wait(resume, 150)));
