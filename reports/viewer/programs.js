"use strict";
// How the events and states of unmodified programs are displayed.

/** The values that a trace has for the fields that a program's log does not report. */
const UNREPORTED = new Map([["role", "peer"], ["epoch", "0"], ["leader", "none"], ["commit", "0"], ["applied", "0"], ["reconfigurations", "0"]]);
/** Effects that are invisible outside a machine: its timer and its crash points. */
const INTERNAL_EFFECT = /^((set|cancel) timer |reached (before|after)-(sync|rename|response)$)/;

/** Removes unreported state, and marks idle wake-ups as routine. @param {Trace} trace */
function adaptToPrograms(trace) {
  const { run, changeEvent, changeField, changeValue, flags } = trace;
  const absent = run.values.push("") - 1;
  changeField.forEach((field, i) => {
    if (UNREPORTED.get(run.fields[field]) === run.values[changeValue[i]]) changeValue[i] = absent;
  });
  const notable = new Set([...changeEvent, run.violation?.event]);
  for (let event = 0; event < trace.count; event++) {
    if (flags[event] & ROUTINE || trace.kindOf(event) !== "timer" || notable.has(event)) continue;
    if (isIdle(trace.parsedDetail(event))) flags[event] |= ROUTINE;
  }
}

/** @param {any} detail of a wake-up */
function isIdle(detail) {
  // Any field besides `timer` and `effects` reports something, such as an exit.
  if (!Array.isArray(detail?.effects) || Object.keys(detail).length > 2) return false;
  return detail.effects.every((/** @type {any} */ effect) => (typeof effect === "string" ? INTERNAL_EFFECT.test(effect) : effect?.routine));
}

/** Describes the packet of an event, or the work of a wake-up. Empty if there is neither. @param {Trace} trace @param {number} event */
function programLabel(trace, event) {
  return trace.traffic.captions.get(event) ?? (trace.kindOf(event) === "timer" && trace.logOf(event).length > 0 ? "Wakeup (logs)" : "");
}
