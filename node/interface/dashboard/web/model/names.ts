// Prepares names that other users chose for display.

/** Removes the characters that change the direction of text, with which a name could disguise itself or the words around it. */
export const plainName = (name: string): string => name.replace(/[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g, "");
