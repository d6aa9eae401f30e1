// Stores user preferences in `localStorage`, if the browser allows it.

export function loadPreference(name: string): string | null {
  try {
    return localStorage.getItem("ringtail." + name);
  } catch {
    return null;
  }
}

export function savePreference(name: string, value: string): void {
  try {
    localStorage.setItem("ringtail." + name, value);
  } catch {
    // Storage is unavailable, so the next page load uses the default.
  }
}
