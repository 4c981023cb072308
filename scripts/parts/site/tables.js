// Lets long names in tables wrap at their separators, so that the last column stays in view.
// Unlike a zero-width space, <wbr> is not copied with the name.
for (const table of document.querySelectorAll("main table")) {
  const walker = document.createTreeWalker(table, NodeFilter.SHOW_TEXT);
  const texts = [];
  while (walker.nextNode()) texts.push(walker.currentNode);
  for (const text of texts) {
    const [first, ...rest] = text.data
      .replace(/\S{20,}/g, (name) => name.replace(/[._,:/=](?=\w)|[a-z](?=[A-Z])/g, "$&\0"))
      .split("\0");
    text.replaceWith(first, ...rest.flatMap((part) => [document.createElement("wbr"), part]));
  }
}
