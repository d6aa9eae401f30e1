import { type Component, createSignal } from "solid-js";
import { Loading } from "../kit/load";
import { Show } from "../view/conditional";
import { PageFailed } from "./messages";

/** Returns a component whose code is downloaded when it is first rendered, or earlier with `preload`. */
export function lazyPage<Props extends object>(
  importPage: () => Promise<{ default: Component<Props> }>,
): Component<Props> & { preload: () => void } {
  const [page, setPage] = createSignal<Component<Props>>();
  const [hasFailed, setFailed] = createSignal(false);
  const preload = (): void => {
    if (page()) return;
    setFailed(false);
    importPage().then(
      (module) => setPage(() => module.default),
      () => setFailed(true),
    );
  };
  const Lazy = (props: Props) => {
    preload();
    return (
      <Show when={page()} keyed fallback={hasFailed() ? <PageFailed /> : <Loading />}>
        {(Page) => <Page {...props} />}
      </Show>
    );
  };
  return Object.assign(Lazy, { preload });
}
