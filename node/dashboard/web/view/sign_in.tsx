import { createSignal } from "solid-js";
import { text } from "../text";
import { Show } from "./conditional";
import { Logo } from "./logo";
import { Prose } from "./prose";
import type { Problem } from "./session";

export function SignIn(props: { problem: Problem | null; onToken: (token: string) => void }) {
  const [token, setToken] = createSignal("");
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    if (token().trim()) props.onToken(token().trim());
  };
  return (
    <main class="centered">
      <Logo />
      <h1>{text.signIn.title}</h1>
      <Show when={props.problem} fallback={<p class="muted">{text.signIn.hint}</p>}>
        {(problem) => (
          <p class="warning" role="alert">
            {text.signIn.problems[problem()]}
          </p>
        )}
      </Show>
      <form onSubmit={submit}>
        <label for="token">{text.signIn.token}</label>
        <div class="field">
          <input
            id="token"
            type="password"
            autocomplete="current-password"
            spellcheck={false}
            autofocus
            aria-invalid={props.problem === "token"}
            value={token()}
            onInput={(event) => setToken(event.currentTarget.value)}
          />
          <button class="primary" type="submit" disabled={!token().trim()}>
            {text.signIn.open}
          </button>
        </div>
      </form>
      <p class="hint muted">
        <Prose text={text.signIn.help} />
      </p>
    </main>
  );
}
