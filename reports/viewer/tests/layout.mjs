// Finds overlapping and clipped text and rows in a rendered page.

/** Runs in the page. Returns a description of each defect. @returns {string[]} */
export function layoutDefects() {
  /** @typedef {{left: number, right: number, top: number, bottom: number}} Box */
  const TOLERANCE = 1;
  const ROWS = "tr, li, [role=row], button.event";
  const defects = new Set();
  const quote = (/** @type {Node} */ node) => JSON.stringify(node.textContent.trim().slice(0, 40));
  /** @type {(a: Box, b: Box) => Box} */
  const common = (a, b) => ({ left: Math.max(a.left, b.left), right: Math.min(a.right, b.right), top: Math.max(a.top, b.top), bottom: Math.min(a.bottom, b.bottom) });
  const hasArea = (/** @type {Box} */ box) => box.right - box.left > TOLERANCE && box.bottom - box.top > TOLERANCE;
  const exceedsHeight = (/** @type {Box} */ inner, /** @type {Box} */ outer) => inner.top < outer.top - TOLERANCE || inner.bottom > outer.bottom + TOLERANCE;
  const exceedsWidth = (/** @type {Box} */ inner, /** @type {Box} */ outer) => inner.left < outer.left - TOLERANCE || inner.right > outer.right + TOLERANCE;
  const isShown = (/** @type {Element} */ element) => element.checkVisibility() && !element.closest(".unseen");

  /** Returns the visible part of a line of text. Scrolling and marked truncation are not defects. @param {Node} node @param {Box} line */
  function visiblePart(node, line) {
    for (let parent = node.parentElement; parent !== document.body && hasArea(line); parent = parent.parentElement) {
      const [style, box] = [getComputedStyle(parent), parent.getBoundingClientRect()];
      if (style.overflowX === "visible") continue;
      const visible = common(line, box);
      const isClamped = style.webkitLineClamp !== "none" && !hasArea(visible);
      if (style.overflowY === "hidden" && exceedsHeight(line, box) && !isClamped) defects.add(`clipped: ${quote(node)}`);
      // Only the last column of a table may be truncated, which the Event tab shows in full, or a cell with a tooltip.
      const mayTruncate = style.textOverflow === "ellipsis" && !parent.matches("[role=row] > :not(:last-child, [title])");
      if (style.overflowX === "hidden" && exceedsWidth(line, box) && !mayTruncate && !isClamped) defects.add(`clipped: ${quote(node)}`);
      line = visible;
      const header = [...parent.querySelectorAll(".heads, .actors")].find((sticky) => isShown(sticky) && !sticky.contains(node));
      if (header && style.overflowY === "auto") line.top = Math.max(line.top, header.getBoundingClientRect().bottom);
    }
    return line;
  }

  /** @type {{node: Node, box: Box}[]} */
  const lines = [];
  const walker = document.createTreeWalker(document.querySelector("#page"), NodeFilter.SHOW_TEXT);
  for (let node = walker.nextNode(); node; node = walker.nextNode()) {
    if (!node.textContent.trim() || !isShown(node.parentElement)) continue;
    const range = document.createRange();
    range.selectNodeContents(node);
    for (const { left, right, top, bottom } of range.getClientRects()) {
      // The box of a line includes blank space above and below its letters.
      const blank = (bottom - top) / 6;
      const box = visiblePart(node, { left, right, top: top + blank, bottom: bottom - blank });
      if (!hasArea(box)) continue;
      const row = node.parentElement.closest(ROWS)?.getBoundingClientRect();
      if (row && (exceedsHeight(box, row) || exceedsWidth(box, row))) defects.add(`outside its row: ${quote(node)}`);
      const other = lines.find((earlier) => earlier.node !== node && hasArea(common(earlier.box, box)));
      if (other) defects.add(`overlapping: ${quote(other.node)} and ${quote(node)}`);
      lines.push({ node, box });
    }
  }
  for (const row of [...document.querySelectorAll(ROWS)].filter(isShown)) {
    const [box, next] = [row.getBoundingClientRect(), row.nextElementSibling];
    if (next?.matches(ROWS) && hasArea(common(box, next.getBoundingClientRect()))) defects.add(`overlapping rows: ${quote(row)}`);
  }
  for (const panel of [document.documentElement, document.querySelector("#side-panel")]) {
    if (panel.scrollWidth > panel.clientWidth + TOLERANCE) defects.add(`too wide: ${panel.id || "page"}`);
  }
  return lines.length === 0 ? ["no text"] : [...defects];
}
