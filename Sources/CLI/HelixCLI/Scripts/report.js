// Shows the groups whose name contains the filter's text, and the items of other groups that contain it.
"use strict";

const field = document.getElementById("filter");
const groups = [...document.querySelectorAll(".group")].map((element) => ({
  element,
  startsOpen: element.open,
  name: (element.dataset.names ?? element.querySelector(".name").textContent).toLowerCase(),
  items: [...element.querySelectorAll(".item")].map((item) => [item, item.textContent.toLowerCase()]),
}));
const mostOpenGroups = 10;

function filter() {
  const query = field.value.trim().toLowerCase();
  for (const { element, name, items } of groups) {
    for (const [item, text] of items) item.hidden = !name.includes(query) && !text.includes(query);
    element.hidden = items.every(([item]) => item.hidden);
  }
  const shown = groups.filter(({ element }) => !element.hidden);
  for (const group of shown) group.element.open = query ? shown.length <= mostOpenGroups : group.startsOpen;
  document.getElementById("matches").value = query ? `${shown.length} of ${groups.length} match` : "";
}

field?.addEventListener("input", filter);
