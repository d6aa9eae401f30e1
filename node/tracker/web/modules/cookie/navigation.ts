// Adds the link parameter to links and forms at the moment they are used. The change is undone afterwards, so that a copied link has
// no ID.

import { parameter } from "./link_parameter";

type Decorate = (url: string) => string;

export function decorateNavigation(decorate: Decorate): void {
  const onClick = (event: MouseEvent): void => {
    // The composed path includes links in shadow trees.
    const link = event.composedPath().find((target) => (target as Element).matches?.("a[href],area[href]"));
    if (link && event.button < 2) decorateAttribute(link as Element, "href", decorate);
  };
  // Listen in the capture phase, because the page's own code may stop propagation.
  document.addEventListener("click", onClick, true);
  document.addEventListener("auxclick", onClick, true);
  document.addEventListener("submit", (event) => decorateForm(event.target as Element, event.submitter, decorate), true);
}

function decorateAttribute(element: Element, name: string, decorate: Decorate): void {
  const original = element.getAttribute(name) || "";
  const decorated = decorate(original);
  if (decorated === original) return;
  element.setAttribute(name, decorated);
  setTimeout(() => element.getAttribute(name) === decorated && element.setAttribute(name, original));
}

function decorateForm(form: Element, button: Element | null, decorate: Decorate): void {
  const [element, name] = button?.hasAttribute("formaction") ? [button, "formaction"] : [form, "action"];
  if (/^post$/i.test(button?.getAttribute("formmethod") || form.getAttribute("method") || "")) {
    decorateAttribute(element, name, decorate);
    return;
  }
  // A GET form replaces the query string of its action with its fields.
  const action = element.getAttribute(name) || "";
  const decorated = decorate(action);
  if (decorated === action) return;
  const value = new URL(decorated).searchParams.get(parameter);
  const field = form.appendChild(Object.assign(document.createElement("input"), { type: "hidden", name: parameter, value }));
  setTimeout(() => field.remove());
}
