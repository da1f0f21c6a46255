/* global document */

// The sidebar is several screens long, so scroll it to the current page.
document.addEventListener("DOMContentLoaded", () => {
  const sidebar = document.querySelector(".sidebar-scroll");
  const current = document.querySelector(".sidebar-tree .current-page");
  if (sidebar && current) {
    const top = current.getBoundingClientRect().top - sidebar.getBoundingClientRect().top;
    sidebar.scrollBy({ top: top - sidebar.clientHeight / 2, behavior: "instant" });
  }
});
