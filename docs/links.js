// mdbook renames links to `.md` files to `.html`, also those to files outside the book, which keep
// their names.
for (const link of document.querySelectorAll('main a[href^="../"]')) {
    link.setAttribute("href", link.getAttribute("href").replace(/\.html(?=#|$)/, ".md"));
}
