// The ways to sign in that the node offers.

import type { SignInOptions } from "./generated";
import { request } from "./http";

export const signInOptions = (signal?: AbortSignal): Promise<SignInOptions> => request("GET", "/api/v1/sign-in", signal && { signal });
