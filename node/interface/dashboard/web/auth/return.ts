// Remembers values in this browser tab while the user is away at the single sign-on provider.

type Name = "next";

export function remember(name: Name, value: string | null): void {
  try {
    if (value === null) sessionStorage.removeItem("ringtail." + name);
    else sessionStorage.setItem("ringtail." + name, value);
  } catch {
    // Storage is unavailable, so the user returns to the start page.
  }
}

export function recall(name: Name): string | null {
  try {
    return sessionStorage.getItem("ringtail." + name);
  } catch {
    return null;
  }
}
