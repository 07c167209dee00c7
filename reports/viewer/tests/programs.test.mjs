// The events and states of unmodified programs, and the displayed names of event types.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Browser, press } from "./browser.mjs";
import { load } from "./load.mjs";
import { WORLD, pack, programRun, withTraffic } from "./synthetic.mjs";

const viewer = load();
const body = { packet: "tcp 40362>2379 ACK seq 1 ack 5 len 544" };
const wakeup = (...effects) => ({ label: "Wakeup", detail: { timer: "Wakeup", effects } });
const EVENTS = [
  [0, "boot", 0, { changes: { role: "peer", epoch: "0", leader: "none", commit: "0" } }],
  [1, "timer", 0, wakeup("reached after-sync", "set timer Wakeup 1ms")],
  [2, "timer", 0, wakeup({ send: "n2", body })],
  [3, "message", 1, { label: "peer", detail: { body, effects: [{ send: "n1", body: { packet: "udp 1>2 len 3" } }] } }],
  [4, "timer", 0, { ...wakeup(), changes: { role: "leader", epoch: "2" } }],
  [5, "timer", 0, { label: "Wakeup", log: ["its details were omitted"] }],
  [6, "ask", WORLD - 1],
  [7, "answer", WORLD - 1],
];

test("only programs lose their default state and their idle wake-ups", async () => {
  const [program, raft] = (await viewer.readPage(pack([programRun(EVENTS), programRun(EVENTS, { protocol: "raft" })]))).traces;
  const state = (trace, event) => Object.fromEntries(new viewer.States(trace).at(0, event));
  assert.deepEqual([state(program, 0), state(program, 4), state(raft, 0)], [{}, { role: "leader", epoch: "2" }, EVENTS[0][3].changes]);
  assert.deepEqual([program.flags.join(""), raft.flags.join("")], ["01000000", "00000000"]);
});

test("the table shows the displayed names, while links use the keys", async (t) => {
  const browser = await Browser.launch();
  t.after(() => browser.close());
  const page = await browser.open(browser.file("programs", withTraffic(programRun(EVENTS), { captions: [[2, "sends GET /a"], [3, "GET /a"]] })).url, { hash: "#main=table&kinds=ask,timer&labels=peer&side=filters" });
  const column = (name) => page.locator(`#table .rows [data-column=${name}]`).allTextContents();
  assert.deepEqual(await column("type"), ["boot", "return"]);
  assert.equal(await page.textContent('[data-key="hiddenKinds-ask"]'), "invoke1");
  await press(page, "a");
  assert.deepEqual((await column("label")).filter(Boolean), ["sends GET /a", "GET /a", "Wakeup", "Wakeup (logs)"]);
  for (const [query, count] of [["GET /a", 2], ["invoke", 1], ["ask", 1], ["omitted", 1]]) {
    await page.fill("#search", query);
    await press(page, "Enter");
    assert.equal(await page.textContent("#hits"), `1 of ${count}`, query);
  }
  assert.deepEqual(page.complaints, []);
});
